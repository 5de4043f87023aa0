/** Loads a topic's records page by page as the user scrolls. */
import { useCallback, useEffect, useRef, useState } from "react";
import type { Encoding, Record, Records } from "../../api/records.ts";
import { path, request, RequestError } from "./request.ts";

export interface RecordsFilter {
  /** Another path that lists records, such as a queue's jobs. */
  readonly resource?: string;
  readonly partitions?: readonly number[];
  readonly from?: "newest" | "oldest";
  readonly offset?: string;
  readonly time?: number;
  readonly isolation?: "committed" | "uncommitted";
  readonly keyAs?: Encoding;
  readonly valueAs?: Encoding;
}

/** Bounds the browser's memory. To see more, the user starts from another offset or time. */
const RECORDS_MAX = 100_000;
/** The first page is small, so that it loads quickly. */
const FIRST_PAGE_SIZE = 100;
const PAGE_SIZE = 500;
/** The render interval while all records are being loaded. */
const RENDER_INTERVAL_MS = 250;

export interface RecordPages {
  readonly items: readonly Record[];
  readonly unreadable: Records["unreadable"];
  /** Partitions whose records are missing from `items`. */
  readonly unavailablePartitions: readonly number[];
  /** Whether the first page has loaded. */
  readonly isLoaded: boolean;
  /** Whether the rows belong to the current filter. The previous ones stay while it loads. */
  readonly isCurrent: boolean;
  readonly isFull: boolean;
  readonly error: RequestError | null;
  /**
   * If the last row is visible, loads the next page, or all remaining pages if `loadsAll` is set.
   */
  readonly loadMore: (isLastVisible: boolean, loadsAll: boolean) => void;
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

function hasMore({ items, next, isAtEnd }: State): boolean {
  return next !== null && !isAtEnd && items.length < RECORDS_MAX;
}

/** Returns `loaded` with the next page appended, or the first page if `loaded` is null. */
async function readNextPage(
  { key, topic, filter }: { key: string; topic: string; filter: RecordsFilter },
  loaded: State | null,
  signal: AbortSignal,
): Promise<State> {
  const { resource, partitions, from, offset, time, ...options } = filter;
  const start = offset !== undefined ? { offset } : time !== undefined ? { time } : { from };
  const response = await request<Records>(resource ?? path("topics", topic, "records"), {
    query: {
      partition: partitions,
      limit: loaded === null ? FIRST_PAGE_SIZE : PAGE_SIZE,
      ...start,
      ...options,
      after: loaded?.next ?? undefined,
    },
    signal,
  });
  return {
    key,
    items: loaded === null ? response.items : loaded.items.concat(response.items),
    unreadable: [...(loaded?.unreadable ?? []), ...response.unreadable],
    next: response.next,
    unavailablePartitions: response.unavailablePartitions,
    // Without this, the same cursor would be requested in a loop until the outage ends.
    isAtEnd: response.isAtEnd ||
      (response.items.length === 0 && response.unavailablePartitions.length > 0),
  };
}

export function useRecords(topic: string, filter: RecordsFilter | null): RecordPages {
  const key = JSON.stringify([topic, filter]);
  const [state, setState] = useState<State | null>(null);
  const [error, setError] = useState<RequestError | null>(null);
  const [generation, setGeneration] = useState(0);
  const abort = useRef<AbortController | null>(null);

  /** Whether the user has jumped to the end of the list. */
  const loadsAll = useRef(false);

  const load = useCallback(async (before: State | null) => {
    if (filter === null) {
      setError(null);
      return setState(null);
    }
    const controller = new AbortController();
    abort.current = controller;
    let loaded = before;
    let renderedAt = -Infinity;
    try {
      do {
        loaded = await readNextPage({ key, topic, filter }, loaded, controller.signal);
        if (
          performance.now() - renderedAt > RENDER_INTERVAL_MS || !loadsAll.current ||
          !hasMore(loaded)
        ) {
          setState(loaded);
          renderedAt = performance.now();
        }
      } while ((loadsAll.current || loaded.items.length === 0) && hasMore(loaded));
      setError(null);
    } catch (error) {
      if (controller.signal.aborted) return;
      if (!(error instanceof RequestError)) throw error;
      setError(error);
      // The rows of another filter must not stay below the error.
      setState((state) => state?.key === key ? state : null);
    } finally {
      if (abort.current === controller) abort.current = null;
    }
  }, [key]);

  useEffect(() => {
    loadsAll.current = false;
    void load(null);
    return () => abort.current?.abort();
  }, [load, generation]);

  const loadMore = useCallback((isLastVisible: boolean, toTheEnd: boolean) => {
    loadsAll.current = toTheEnd;
    const isCurrent = state !== null && state.key === key;
    if (isLastVisible && isCurrent && hasMore(state) && abort.current === null) void load(state);
  }, [state, key, load]);
  return {
    items: state?.items ?? [],
    unreadable: state?.unreadable ?? [],
    unavailablePartitions: state?.unavailablePartitions ?? [],
    isLoaded: state !== null,
    isCurrent: state?.key === key,
    isFull: (state?.items.length ?? 0) >= RECORDS_MAX,
    error,
    loadMore,
    reload: useCallback(() => setGeneration((generation) => generation + 1), []),
  };
}
