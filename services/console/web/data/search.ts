/** Searches a whole topic. The search is a server-side job that reports its progress. */
import { useEffect, useRef, useState } from "react";
import type { Record } from "../../api/records.ts";
import type { Search, SearchRequest } from "../../api/searches.ts";
import { path, request, RequestError } from "./request.ts";

const POLL_INTERVAL_MS = 250;

const NO_RECORDS: readonly Record[] = [];

export interface SearchResults {
  readonly items: readonly Record[];
  /** Null until the server has started the search. */
  readonly search: Search | null;
  readonly error: RequestError | null;
  readonly stop: () => void;
  readonly resume: () => void;
}

interface State {
  readonly key: string;
  readonly search: Search;
  readonly items: readonly Record[];
}

/** Deletes the search job when it is replaced or the component unmounts. */
function useSearchCleanup(id: string | undefined): void {
  useEffect(() => {
    if (id === undefined) return;
    return () => void request(path("searches", id), { method: "DELETE" }).catch(() => {});
  }, [id]);
}

/** Starts no search if `params` is null. */
export function useSearch(topic: string, params: SearchRequest | null): SearchResults {
  const key = JSON.stringify([topic, params]);
  const [state, setState] = useState<State | null>(null);
  const [error, setError] = useState<RequestError | null>(null);
  const [step, setStep] = useState({ key, toggles: 0 });
  // Counts stops and resumes. It is odd while the search is stopped.
  const toggles = step.key === key ? step.toggles : 0;
  const latest = useRef<State | null>(null);

  useEffect(() => {
    setError(null);
    if (params === null) return setState(latest.current = null);
    const abort = new AbortController();
    const { signal } = abort;
    let timer = 0;
    let isResumed = toggles > 0;
    // The server pauses a search that is no longer polled.
    if (toggles % 2 === 1) return;
    const onResponse = (search: Search) => {
      const before = latest.current?.key === key ? latest.current.items : [];
      latest.current = { key, search, items: [...before, ...search.items] };
      setState(latest.current);
      // A response holds a limited number of matches, so more can remain after the scan has ended.
      if (search.next < search.found) timer = setTimeout(poll);
      else if (search.state === "running" || search.state === "waiting") {
        timer = setTimeout(poll, POLL_INTERVAL_MS);
      }
    };
    const poll = async () => {
      try {
        const last = latest.current?.key === key ? latest.current.search : null;
        if (last === null) {
          const url = path("topics", topic, "searches");
          return onResponse(await request<Search>(url, { method: "POST", body: params, signal }));
        }
        const url = path("searches", last.id);
        const query = { after: last.next };
        onResponse(
          isResumed
            ? await request<Search>(`${url}/continue`, { method: "POST", query, signal })
            : await request<Search>(url, { query, signal }),
        );
        isResumed = false;
      } catch (error) {
        if (signal.aborted) return;
        if (!(error instanceof RequestError)) throw error;
        setError(error);
      }
    };
    void poll();
    return () => {
      clearTimeout(timer);
      abort.abort();
    };
  }, [key, toggles]);

  useSearchCleanup(state?.search.id);

  const current = state?.key === key ? state : null;
  const search = current?.search ?? null;
  const isStopped = toggles % 2 === 1;
  return {
    items: current?.items ?? NO_RECORDS,
    search: search !== null && isStopped ? { ...search, state: "paused", pausedBy: null } : search,
    error,
    stop: () => setStep({ key, toggles: toggles + 1 }),
    resume: () => setStep({ key, toggles: toggles + (isStopped ? 1 : 2) }),
  };
}
