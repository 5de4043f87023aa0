/**
 * What the API answers to a GET, kept while the page is open: a view that was seen before is there at once,
 * and is then brought up to date.
 */
import { useCallback, useEffect, useRef, useSyncExternalStore } from "react";
import { Listeners } from "../listeners.ts";
import { useChanges } from "./live.ts";
import { request, RequestError } from "./request.ts";

interface Snapshot {
  readonly data: unknown;
  readonly error: RequestError | null;
}

interface Entry {
  snapshot: Snapshot;
  loading: Promise<void> | null;
  /** When it was answered last, by `performance.now()`. */
  loadedAt: number;
  readonly listeners: Listeners;
}

/** How many answers are kept that nobody shows. */
const ENTRIES_MAX = 100;
/** What is younger is not asked for again when a view opens, in milliseconds. */
const FRESH_MS = 1_000;
/** How soon a node that did not answer is asked again, in milliseconds. */
const RETRY_MS = 1_000;

const NOTHING: Snapshot = { data: undefined, error: null };
const entries = new Map<string, Entry>();

function entryOf(path: string): Entry {
  let entry = entries.get(path);
  if (entry !== undefined) return entry;
  for (const [name, { listeners }] of entries) {
    if (entries.size < ENTRIES_MAX) break;
    if (listeners.size === 0) entries.delete(name);
  }
  entry = { snapshot: NOTHING, loading: null, loadedAt: -Infinity, listeners: new Listeners() };
  entries.set(path, entry);
  return entry;
}

function update(entry: Entry, snapshot: Snapshot): void {
  entry.snapshot = snapshot;
  entry.listeners.tell();
}

function load(path: string): Promise<void> {
  const entry = entryOf(path);
  entry.loading ??= request<unknown>(path).then(
    (data) => update(entry, { data, error: null }),
    (error) => {
      if (!(error instanceof RequestError)) throw error;
      // What was there stays: it is the last that is known.
      update(entry, { data: entry.snapshot.data, error });
    },
  ).finally(() => {
    entry.loading = null;
    entry.loadedAt = performance.now();
  });
  return entry.loading;
}

/** Takes in what the node has told. */
function merge(path: string, changes: object): void {
  const entry = entryOf(path);
  // The first message has all there is, and may come before the answer.
  update(entry, { data: { ...entry.snapshot.data as object, ...changes }, error: null });
  entry.loadedAt = performance.now();
}

/** Asks again for everything below a path: something there was changed. */
export async function refresh(prefix: string): Promise<void> {
  const stale = [...entries].filter(([path]) => path.startsWith(prefix));
  await Promise.all(stale.map(([path, entry]) => {
    entry.loadedAt = -Infinity;
    return entry.listeners.size === 0 ? undefined : load(path);
  }));
}

export interface Resource<T> {
  /** Undefined until it is there, or where it cannot be had. */
  readonly data: T | undefined;
  readonly error: RequestError | null;
  readonly reload: () => void;
}

export interface ResourceOptions {
  /** Asks again so often while the page is looked at, in milliseconds. */
  readonly everyMs?: number;
  /** Where the node tells of changes by itself: then nobody has to ask. */
  readonly channel?: string;
  /** Goes on showing what was there until something else has come, for filters. */
  readonly keepsLast?: boolean;
}

/** What the API has at a path; nothing for null. */
export function useResource<T>(path: string | null, options: ResourceOptions = {}): Resource<T> {
  const { channel, keepsLast = false } = options;
  const isLive = useChanges(
    path === null ? undefined : channel,
    (changes) => merge(path!, changes),
  );
  const everyMs = isLive ? undefined : options.everyMs;
  const subscribe = useCallback(
    (listener: () => void) =>
      path === null ? () => {} : entryOf(path).listeners.subscribe(listener),
    [path],
  );
  const snapshot = useSyncExternalStore(
    subscribe,
    () => path === null ? NOTHING : entries.get(path)?.snapshot ?? NOTHING,
  );

  useEffect(() => {
    if (path === null) return;
    let timer = 0;
    let isOver = false;
    const next = () => {
      if (isOver) return;
      const { snapshot: { error }, loadedAt } = entryOf(path);
      const isAway = error !== null && (error.status === 0 || error.status >= 502);
      const pause = isAway ? RETRY_MS : everyMs;
      if (pause === undefined) return;
      timer = setTimeout(again, Math.max(0, loadedAt + pause - performance.now()));
    };
    const again = () => {
      // Nobody looks: this goes on once somebody does.
      if (document.visibilityState === "visible") void load(path).then(next);
    };
    const seen = () => {
      if (document.visibilityState !== "visible") return;
      clearTimeout(timer);
      next();
    };
    document.addEventListener("visibilitychange", seen);
    if (performance.now() - entryOf(path).loadedAt > FRESH_MS) void load(path).then(next);
    else next();
    return () => {
      isOver = true;
      clearTimeout(timer);
      document.removeEventListener("visibilitychange", seen);
    };
  }, [path, everyMs]);

  const last = useRef<unknown>(undefined);
  if (snapshot.data !== undefined) last.current = snapshot.data;
  const data = snapshot.data ?? (keepsLast ? last.current : undefined);
  const reload = useCallback(() => void (path !== null && load(path)), [path]);
  return { data: data as T | undefined, error: snapshot.error, reload };
}
