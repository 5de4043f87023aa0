/**
 * A paginated list that loads only the pages in view. The server sorts and filters, so the browser
 * stays fast with thousands of entries.
 */
import { type RefObject, useCallback, useEffect, useMemo, useRef, useState } from "react";
import type { List } from "../../api/common.ts";
import { request, RequestError, type RequestOptions } from "./request.ts";

/** The first page is small, so that it loads quickly. */
const FIRST_PAGE_SIZE = 100;
const PAGE_SIZE = 500;

/** The fields in which list responses name the brokers whose entries are missing. */
interface MissingBrokerFields {
  readonly unavailableCoordinators?: readonly number[];
  readonly missingNodes?: readonly number[];
}

interface Pages<T> {
  readonly missingBrokers: readonly number[];
  /** Identifies the request that these pages belong to. */
  readonly key: string;
  readonly items: readonly T[];
  readonly total: number;
  /** The API cursor of each page. */
  readonly cursors: readonly (string | null)[];
  readonly next: string | null;
}

export interface PagedList<T> {
  readonly items: readonly T[];
  /** Undefined until the first page has loaded. */
  readonly total: number | undefined;
  /** Brokers whose entries are missing from the list. */
  readonly missingBrokers: readonly number[];
  readonly error: RequestError | null;
  /** Reports which entries are in view, so that they are loaded and refreshed. */
  readonly onVisibleRange: (first: number, last: number) => void;
  readonly reload: () => void;
}

function pageOf(index: number): number {
  return index < FIRST_PAGE_SIZE ? 0 : 1 + Math.floor((index - FIRST_PAGE_SIZE) / PAGE_SIZE);
}

function startOf(page: number): number {
  return page === 0 ? 0 : FIRST_PAGE_SIZE + (page - 1) * PAGE_SIZE;
}

function sizeOf(page: number): number {
  return page === 0 ? FIRST_PAGE_SIZE : PAGE_SIZE;
}

interface Loader<T> {
  readonly key: string;
  readonly path: string;
  readonly query: RequestOptions["query"];
  readonly signal: AbortSignal;
  readonly cache: RefObject<Pages<T> | null>;
  /** The indexes of the first and last rows in view. */
  readonly visible: RefObject<{ first: number; last: number }>;
  /** Must update `cache`. */
  readonly onLoaded: (pages: Pages<T>) => void;
}

/** Loads the next page, or reloads an earlier one. */
async function loadPage<T>(loader: Loader<T>, index: number): Promise<void> {
  const { key, path, query, signal, cache, onLoaded } = loader;
  const before = cache.current?.key === key ? cache.current : null;
  const cursor = index === 0 ? null : before!.cursors[index] ?? before!.next;
  const response = await request<List<T> & MissingBrokerFields>(path, {
    query: { ...query, limit: sizeOf(index), after: cursor ?? undefined },
    signal,
  });
  const { items, total, next, unavailableCoordinators, missingNodes } = response;
  const start = startOf(index);
  const previous = before?.items ?? [];
  const isLast = before === null || index >= before.cursors.length - 1;
  onLoaded({
    key,
    // The last page may have shrunk, so drop any items after it.
    items: [
      ...previous.slice(0, start),
      ...items,
      ...(isLast ? [] : previous.slice(start + sizeOf(index))),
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
  const { key, cache, visible } = loader;
  if (cache.current?.key !== key) await loadPage(loader, 0);
  else if (isDue) {
    const loaded = cache.current!.cursors.length;
    const [from, to] = [visible.current.first, visible.current.last].map(pageOf);
    for (let index = from; index <= Math.min(to, loaded - 1); index++) {
      await loadPage(loader, index);
    }
  }
  while (cache.current!.next !== null && cache.current!.items.length <= visible.current.last) {
    await loadPage(loader, cache.current!.cursors.length);
  }
}

/**
 * Loads the list at `path` and polls it while the tab is visible. `pollMs` is the interval, or a
 * function that derives it from the loaded items. A function must keep its identity across renders.
 */
export function useList<T>(
  path: string,
  query: RequestOptions["query"],
  pollMs: number | ((items: readonly T[]) => number),
): PagedList<T> {
  const key = JSON.stringify([path, query]);
  const [pages, setPages] = useState<Pages<T> | null>(null);
  const [error, setError] = useState<RequestError | null>(null);
  const [generation, setGeneration] = useState(0);
  const cache = useRef<Pages<T> | null>(null);
  const visible = useRef({ first: 0, last: 0 });
  const wake = useRef<() => void>(() => {});

  useEffect(() => {
    const abort = new AbortController();
    let timer = 0;
    let isLoading = false;
    const onLoaded = (next: Pages<T>) => {
      cache.current = next;
      setPages(next);
      setError(null);
    };
    const loader = { key, path, query, signal: abort.signal, cache, visible, onLoaded };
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
      if (!abort.signal.aborted) timer = setTimeout(poll, interval());
    };
    const interval = () => typeof pollMs === "number" ? pollMs : pollMs(cache.current?.items ?? []);
    const poll = () => {
      if (document.visibilityState === "visible") void run(true);
      else timer = setTimeout(poll, interval());
    };
    wake.current = () => void run(false);
    void run(true);
    return () => {
      abort.abort();
      clearTimeout(timer);
    };
    // `key` replaces `path` and `query` as a dependency, because it is stable across renders.
  }, [key, pollMs, generation]);

  const onVisibleRange = useCallback((first: number, last: number) => {
    visible.current = { first, last };
    const { current } = cache;
    if (current !== null && current.next !== null && last >= current.items.length) wake.current();
  }, []);
  const reload = useCallback(() => setGeneration((generation) => generation + 1), []);
  return useMemo(() => ({
    items: pages?.items ?? [],
    total: pages?.total,
    missingBrokers: pages?.missingBrokers ?? [],
    error,
    onVisibleRange,
    reload,
  }), [pages, error, onVisibleRange, reload]);
}
