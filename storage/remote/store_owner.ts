/** `store.json`, which records the cluster that may write to a store (ADR 41). */
import { decodeDocument, encodeDocument } from "./document.ts";
import { STORE_KEY } from "./layout.ts";
import type { MetadataStore } from "./remote_io.ts";

/** If the broker that writes the heartbeats fails, another one continues within two intervals. */
const TIMEOUT_INTERVALS = 2.5;

/** The assumed bound on the difference between the clocks of two clusters. */
export const CLOCK_SKEW_MS_MAX = 60_000;

/** The latest timelines of a metadata log, oldest first, and an offset in the last one. */
export interface MetadataHistory {
  readonly timelines: readonly { readonly id: string; readonly startOffset: number }[];
  readonly offset: number;
}

export interface Heartbeat {
  /** Unix time in milliseconds. */
  readonly timeMs: number;
  readonly intervalMs: number;
}

/** See `Incarnation` for the lineage and the generation. */
export interface StoreOwner {
  readonly clusterId: string;
  readonly lineage: string;
  readonly generation: number;
  /** Both are absent if a restore or an earlier version wrote the object. */
  readonly history?: MetadataHistory;
  readonly heartbeat?: Heartbeat;
  /** Set if a restore has used this store as a copy of another. */
  readonly original?: {
    /** The last metadata position that had been copied. */
    readonly generation: number;
    readonly offset: number;
    /** The later generations up to this one were rehearsals. */
    readonly rehearsedGeneration: number;
  };
}

export interface StoredOwner {
  readonly owner: StoreOwner;
  readonly tag: string;
}

/** Returns null if no cluster has used the store. Throws `StoreError`. */
export async function readOwner(store: MetadataStore): Promise<StoredOwner | null> {
  const stored = await store.get(STORE_KEY);
  return stored && { owner: decodeDocument(STORE_KEY, stored.bytes), tag: stored.version };
}

/** Returns the new tag. Throws "conflict" unless `store.json` still has `tag`, or does not exist if that is null. */
export function writeOwner(
  store: MetadataStore,
  owner: StoreOwner,
  tag: string | null,
): Promise<string> {
  return store.put(STORE_KEY, encodeDocument(owner), { condition: { version: tag } });
}

export function heartbeatTimeoutMs({ intervalMs }: Heartbeat): number {
  return TIMEOUT_INTERVALS * intervalMs;
}

/** Whether the heartbeat is so old that no further one is expected, even if the clocks differ. */
export function isExpired(heartbeat: Heartbeat, nowMs: number): boolean {
  return nowMs - heartbeat.timeMs > heartbeatTimeoutMs(heartbeat) + CLOCK_SKEW_MS_MAX;
}
