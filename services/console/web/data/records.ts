/** Records of a topic, read page by page as somebody scrolls. */
import { useCallback, useEffect, useRef, useState } from "react";
import type { Record, Records } from "../../api/records.ts";
import { path, request, RequestError } from "./request.ts";

export interface RecordsFilter {
  readonly partitions: readonly number[];
  readonly from: "newest" | "oldest";
  readonly offset?: string;
  readonly time?: string;
}

/** The page is not to grow without end; beyond that a later start helps. */
const RECORDS_MAX = 100_000;
/** The first page comes quickly; whoever goes on wants many. */
const FIRST_PAGE = 100;
const PAGE = 500;
/** How often the page shows what was read, while somebody wants all, in milliseconds. */
const SHOWN_MS = 250;

export interface RecordsRead {
  readonly items: readonly Record[];
  readonly unreadable: Records["unreadable"];
  /** Partitions whose records are missing from `items`. */
  readonly unavailablePartitions: readonly number[];
  /** Whether the first page is there. */
  readonly isKnown: boolean;
  readonly isFull: boolean;
  readonly error: RequestError | null;
  /** Reads on where somebody sees the last one: a page, or as far as there is any. */
  readonly look: (seesLast: boolean, wantsAll: boolean) => void;
  readonly reload: () => void;
}

interface State {
  readonly key: string;
  readonly items: readonly Record[];
  readonly unreadable: Records["unreadable"];
  readonly unavailablePartitions: readonly number[];
  readonly next: string | null;
  readonly isAtEnd: boolean;
}

function canGoOn({ items, next, isAtEnd }: State): boolean {
  return next !== null && !isAtEnd && items.length < RECORDS_MAX;
}

/** Returns `known` with the next page appended, or the first page if `known` is null. */
async function readNextPage(
  { key, topic, filter }: { key: string; topic: string; filter: RecordsFilter },
  known: State | null,
  signal: AbortSignal,
): Promise<State> {
  const { partitions, from, offset, time } = filter;
  const start = offset !== undefined ? { offset } : time !== undefined ? { time } : { from };
  const found = await request<Records>(path("topics", topic, "records"), {
    query: {
      partition: partitions,
      limit: known === null ? FIRST_PAGE : PAGE,
      ...start,
      after: known?.next ?? undefined,
    },
    signal,
  });
  return {
    key,
    items: known === null ? found.items : known.items.concat(found.items),
    unreadable: [...(known?.unreadable ?? []), ...found.unreadable],
    next: found.next,
    unavailablePartitions: found.unavailablePartitions,
    // Without this, the same cursor would be requested in a loop until the outage ends.
    isAtEnd: found.isAtEnd ||
      (found.items.length === 0 && found.unavailablePartitions.length > 0),
  };
}

export function useRecords(topic: string, filter: RecordsFilter | null): RecordsRead {
  const key = JSON.stringify([topic, filter]);
  const [state, setState] = useState<State | null>(null);
  const [error, setError] = useState<RequestError | null>(null);
  const [turn, setTurn] = useState(0);
  const abort = useRef<AbortController | null>(null);

  /** Whether somebody wants all that there is. */
  const wantsAll = useRef(false);

  const load = useCallback(async (before: State | null) => {
    if (filter === null) return;
    const mine = new AbortController();
    abort.current = mine;
    let known = before;
    let shownAt = -Infinity;
    try {
      do {
        known = await readNextPage({ key, topic, filter }, known, mine.signal);
        if (performance.now() - shownAt > SHOWN_MS || !wantsAll.current || !canGoOn(known)) {
          setState(known);
          shownAt = performance.now();
        }
      } while (wantsAll.current && canGoOn(known));
      setError(null);
    } catch (error) {
      if (mine.signal.aborted) return;
      if (!(error instanceof RequestError)) throw error;
      setError(error);
    } finally {
      if (abort.current === mine) abort.current = null;
    }
  }, [key]);

  useEffect(() => {
    wantsAll.current = false;
    void load(null);
    return () => abort.current?.abort();
  }, [load, turn]);

  const look = useCallback((seesLast: boolean, toTheEnd: boolean) => {
    wantsAll.current = toTheEnd;
    const isMine = state !== null && state.key === key;
    if (seesLast && isMine && canGoOn(state) && abort.current === null) void load(state);
  }, [state, key, load]);
  return {
    items: state?.items ?? [],
    unreadable: state?.unreadable ?? [],
    unavailablePartitions: state?.unavailablePartitions ?? [],
    isKnown: state !== null,
    isFull: (state?.items.length ?? 0) >= RECORDS_MAX,
    error,
    look,
    reload: useCallback(() => setTurn((turn) => turn + 1), []),
  };
}
