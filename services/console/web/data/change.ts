/** Changes: each is first asked what it would do (`dryRun`), and then done. */
import { useEffect, useState } from "react";
import type { BatchResponse } from "../../api/batch.ts";
import type { ApiError } from "../../api/common.ts";
import { type Method, request, RequestError, withQuery } from "./request.ts";

export interface Change {
  readonly method: Exclude<Method, "GET">;
  readonly path: string;
  readonly body?: unknown;
}

export type Outcome<T> =
  | { readonly answer: T; readonly error: null }
  | { readonly answer: null; readonly error: RequestError };

/** As many as the API takes in one request. */
const BATCH_MAX = 100;

function queryOf(dryRun: boolean) {
  return dryRun ? { dryRun } : {};
}

async function send<T>(change: Change, dryRun: boolean, signal?: AbortSignal): Promise<Outcome<T>> {
  const { method, path, body } = change;
  try {
    const query = queryOf(dryRun);
    return { answer: await request<T>(path, { method, query, body, signal }), error: null };
  } catch (error) {
    if (!(error instanceof RequestError)) throw error;
    return { answer: null, error };
  }
}

/** Sends changes in their order. Each has an outcome of its own: what succeeded stays. */
export async function sendAll<T>(
  changes: readonly Change[],
  { dryRun, signal }: { readonly dryRun: boolean; readonly signal?: AbortSignal },
): Promise<Outcome<T>[]> {
  if (changes.length === 1) return [await send(changes[0], dryRun, signal)];
  const outcomes: Outcome<T>[] = [];
  for (let from = 0; from < changes.length; from += BATCH_MAX) {
    const operations = changes.slice(from, from + BATCH_MAX)
      .map(({ method, path, body }) => ({
        method,
        path: `/${withQuery(path, queryOf(dryRun))}`,
        body,
      }));
    const { results } = await request<BatchResponse>("batch", {
      method: "POST",
      body: { operations },
      signal,
    });
    for (const { status, body } of results) {
      if (status < 400) outcomes.push({ answer: body as T, error: null });
      else {
        const { name, message, field = null } = (body as ApiError).error;
        outcomes.push({ answer: null, error: new RequestError(message, name, status, field) });
      }
    }
  }
  return outcomes;
}

/** How long somebody may pause while he writes, before it is asked what that would do, in milliseconds. */
const PAUSE_MS = 250;

export interface Plan<T> {
  /** What the changes would do; null until it is known, and while nothing is to be changed. */
  readonly outcomes: readonly Outcome<T>[] | null;
  /** Why it could not be asked. */
  readonly error: RequestError | null;
  /** Whether `outcomes` tell what the present changes do. */
  readonly isCurrent: boolean;
}

/** Asks what changes would do, again whenever they change. Null is for a form that is not complete. */
export function usePlan<T>(changes: readonly Change[] | null): Plan<T> {
  const key = JSON.stringify(changes);
  const [known, setKnown] = useState<{ readonly key: string } & Omit<Plan<T>, "isCurrent">>({
    key: "",
    outcomes: null,
    error: null,
  });
  useEffect(() => {
    if (changes === null) return setKnown({ key, outcomes: null, error: null });
    const abort = new AbortController();
    const timer = setTimeout(async () => {
      try {
        const outcomes = await sendAll<T>(changes, { dryRun: true, signal: abort.signal });
        setKnown({ key, outcomes, error: null });
      } catch (error) {
        if (abort.signal.aborted) return;
        if (!(error instanceof RequestError)) throw error;
        setKnown({ key, outcomes: null, error });
      }
    }, known.key === "" ? 0 : PAUSE_MS);
    return () => {
      clearTimeout(timer);
      abort.abort();
    };
  }, [key]);
  return { outcomes: known.outcomes, error: known.error, isCurrent: known.key === key };
}
