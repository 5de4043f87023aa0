/** A search through a whole topic: a job on the node that tells how far it is. */
import { useEffect, useRef, useState } from "react";
import type { Record } from "../../api/records.ts";
import type { Search, SearchRequest } from "../../api/searches.ts";
import { path, request, RequestError } from "./request.ts";

/** How often a search that runs is asked what it has found, in milliseconds. */
const EVERY_MS = 250;

export interface Found {
  readonly items: readonly Record[];
  /** Null until the node has begun. */
  readonly search: Search | null;
  readonly error: RequestError | null;
  readonly stop: () => void;
  readonly goOn: () => void;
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

/** Null searches nothing. */
export function useSearch(topic: string, wanted: SearchRequest | null): Found {
  const key = JSON.stringify([topic, wanted]);
  const [state, setState] = useState<State | null>(null);
  const [error, setError] = useState<RequestError | null>(null);
  const [step, setStep] = useState({ key, turn: 0 });
  // How often this one was stopped or went on: odd while it stands.
  const turn = step.key === key ? step.turn : 0;
  const known = useRef<State | null>(null);

  useEffect(() => {
    setError(null);
    if (wanted === null) return setState(known.current = null);
    const abort = new AbortController();
    const { signal } = abort;
    let timer = 0;
    let isResumed = turn > 0;
    // The node pauses what nobody asks for.
    if (turn % 2 === 1) return;
    const take = (search: Search) => {
      const before = known.current?.key === key ? known.current.items : [];
      known.current = { key, search, items: [...before, ...search.items] };
      setState(known.current);
      if (search.state === "running" || search.state === "waiting") {
        timer = setTimeout(ask, EVERY_MS);
      }
    };
    const ask = async () => {
      try {
        const last = known.current?.key === key ? known.current.search : null;
        if (last === null) {
          const url = path("topics", topic, "searches");
          return take(await request<Search>(url, { method: "POST", body: wanted, signal }));
        }
        const url = path("searches", last.id);
        const query = { after: last.next };
        take(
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
    void ask();
    return () => {
      clearTimeout(timer);
      abort.abort();
    };
  }, [key, turn]);

  useSearchCleanup(state?.search.id);

  const search = state?.search ?? null;
  const isStopped = turn % 2 === 1;
  return {
    items: state?.items ?? [],
    search: search !== null && isStopped ? { ...search, state: "paused", pausedBy: null } : search,
    error,
    stop: () => setStep({ key, turn: turn + 1 }),
    goOn: () => setStep({ key, turn: turn + (isStopped ? 1 : 2) }),
  };
}
