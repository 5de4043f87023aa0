/**
 * A long list, of which only those pages are asked for that somebody looks at. The node sorts and filters,
 * so that thousands of entries cost the browser nothing.
 */
import { type RefObject, useCallback, useEffect, useMemo, useRef, useState } from "react";
import type { List } from "../../api/common.ts";
import { request, RequestError, type RequestOptions } from "./request.ts";

/** Entries of a page: the first one comes quickly. */
const FIRST_PAGE = 100;
const PAGE = 500;

/** How list responses name the brokers whose entries are missing. */
interface Incomplete {
  readonly unavailableCoordinators?: readonly number[];
  readonly missingNodes?: readonly number[];
}

interface Pages<T> {
  readonly missingBrokers: readonly number[];
  /** What they answer. */
  readonly key: string;
  readonly items: readonly T[];
  readonly total: number;
  /** Where each page begins, for the API. */
  readonly cursors: readonly (string | null)[];
  readonly next: string | null;
}

export interface LongList<T> {
  readonly items: readonly T[];
  /** Undefined until the first page is there. */
  readonly total: number | undefined;
  /** Brokers whose entries are missing from the list. */
  readonly missingBrokers: readonly number[];
  readonly error: RequestError | null;
  /** Tells which entries are in view, so that they are loaded and kept up to date. */
  readonly look: (first: number, last: number) => void;
  readonly reload: () => void;
}

function pageOf(index: number): number {
  return index < FIRST_PAGE ? 0 : 1 + Math.floor((index - FIRST_PAGE) / PAGE);
}

function startOf(page: number): number {
  return page === 0 ? 0 : FIRST_PAGE + (page - 1) * PAGE;
}

function sizeOf(page: number): number {
  return page === 0 ? FIRST_PAGE : PAGE;
}

interface Loader<T> {
  readonly key: string;
  readonly path: string;
  readonly query: RequestOptions["query"];
  readonly signal: AbortSignal;
  readonly known: RefObject<Pages<T> | null>;
  /** The indexes of the first and last rows in view. */
  readonly seen: RefObject<{ first: number; last: number }>;
  /** Must update `known`. */
  readonly onLoaded: (pages: Pages<T>) => void;
}

/** Loads the next page, or reloads an earlier one. */
async function loadPage<T>(loader: Loader<T>, index: number): Promise<void> {
  const { key, path, query, signal, known, onLoaded } = loader;
  const before = known.current?.key === key ? known.current : null;
  const cursor = index === 0 ? null : before!.cursors[index] ?? before!.next;
  const response = await request<List<T> & Incomplete>(path, {
    query: { ...query, limit: sizeOf(index), after: cursor ?? undefined },
    signal,
  });
  const { items, total, next, unavailableCoordinators, missingNodes } = response;
  const start = startOf(index);
  const kept = before?.items ?? [];
  const isLast = before === null || index >= before.cursors.length - 1;
  onLoaded({
    key,
    // A page that has become shorter ends the list.
    items: [
      ...kept.slice(0, start),
      ...items,
      ...(isLast ? [] : kept.slice(start + sizeOf(index))),
    ],
    total,
    missingBrokers: unavailableCoordinators ?? missingNodes ?? [],
    cursors: before === null
      ? [null]
      : isLast
      ? [...before.cursors.slice(0, index), cursor]
      : before.cursors,
    next: isLast ? next : before.next,
  });
}

/** Loads the missing pages up to the last visible row. If `isDue`, reloads the visible pages first. */
async function loadVisible<T>(loader: Loader<T>, isDue: boolean): Promise<void> {
  const { key, known, seen } = loader;
  if (known.current?.key !== key) await loadPage(loader, 0);
  else if (isDue) {
    const loaded = known.current!.cursors.length;
    const [from, to] = [seen.current.first, seen.current.last].map(pageOf);
    for (let index = from; index <= Math.min(to, loaded - 1); index++) {
      await loadPage(loader, index);
    }
  }
  while (known.current!.next !== null && known.current!.items.length <= seen.current.last) {
    await loadPage(loader, known.current!.cursors.length);
  }
}

/**
 * The entries below a path, kept up to date while somebody looks. `everyMs` is the pause until they are asked for
 * again, or tells it by what is there: the same function each time.
 */
export function useList<T>(
  path: string,
  query: RequestOptions["query"],
  everyMs: number | ((items: readonly T[]) => number),
): LongList<T> {
  const key = JSON.stringify([path, query]);
  const [pages, setPages] = useState<Pages<T> | null>(null);
  const [error, setError] = useState<RequestError | null>(null);
  const [turn, setTurn] = useState(0);
  const known = useRef<Pages<T> | null>(null);
  const seen = useRef({ first: 0, last: 0 });
  const wake = useRef<() => void>(() => {});

  useEffect(() => {
    const abort = new AbortController();
    let timer = 0;
    let isLoading = false;
    const onLoaded = (next: Pages<T>) => {
      known.current = next;
      setPages(next);
      setError(null);
    };
    const loader = { key, path, query, signal: abort.signal, known, seen, onLoaded };
    const run = async (isDue: boolean) => {
      if (isLoading) return;
      isLoading = true;
      clearTimeout(timer);
      try {
        await loadVisible(loader, isDue);
      } catch (error) {
        if (abort.signal.aborted) return;
        if (!(error instanceof RequestError)) throw error;
        setError(error);
      } finally {
        isLoading = false;
      }
      if (!abort.signal.aborted) timer = setTimeout(poll, pause());
    };
    const pause = () => typeof everyMs === "number" ? everyMs : everyMs(known.current?.items ?? []);
    const poll = () => {
      if (document.visibilityState === "visible") void run(true);
      else timer = setTimeout(poll, pause());
    };
    wake.current = () => void run(false);
    void run(true);
    return () => {
      abort.abort();
      clearTimeout(timer);
    };
    // `key` says what `path` and `query` say, and is the same text each time.
  }, [key, everyMs, turn]);

  const look = useCallback((first: number, last: number) => {
    seen.current = { first, last };
    const { current } = known;
    if (current !== null && current.next !== null && last >= current.items.length) wake.current();
  }, []);
  const reload = useCallback(() => setTurn((turn) => turn + 1), []);
  return useMemo(() => ({
    items: pages?.items ?? [],
    total: pages?.total,
    missingBrokers: pages?.missingBrokers ?? [],
    error,
    look,
    reload,
  }), [pages, error, look, reload]);
}
