/** An uncached GET, for large responses and for responses that a write depends on. */
import { useCallback, useEffect, useState } from "react";
import { request, RequestError } from "./request.ts";
import type { Resource } from "./resource.ts";

/** Sends no request if `path` is null. */
export function useUncached<T>(path: string | null): Resource<T> {
  const [attempt, setAttempt] = useState(0);
  const key = `${attempt} ${path}`;
  const [result, setResult] = useState<{ key: string; data?: T; error?: RequestError }>();
  useEffect(() => {
    if (path === null) return;
    const abort = new AbortController();
    request<T>(path, { signal: abort.signal }).then(
      (data) => setResult({ key, data }),
      (error) => {
        if (abort.signal.aborted) return;
        if (!(error instanceof RequestError)) throw error;
        setResult({ key, error });
      },
    );
    return () => abort.abort();
  }, [key]);
  const current = result?.key === key ? result : undefined;
  const reload = useCallback(() => setAttempt((n) => n + 1), []);
  return { data: current?.data, error: current?.error ?? null, reload };
}
