/** Tracks since when each lagging partition has had its current committed offset. */
import { LRUCache } from "lru-cache";

/** The maximum number of tracked partitions, across all groups. */
const TRACKED_MAX = 50_000;

/** A change is dated accurately enough if the previous observation is at most this old. */
const OBSERVATION_GAP_MS_MAX = 30_000;

export interface WatchedOffset {
  readonly groupId: string;
  readonly offset: number;
  /** Unix time in milliseconds. The offset has not changed since then. */
  sinceMs: number;
  /** False if the offset may be much older than `sinceMs`. */
  isDated: boolean;
  seenMs: number;
  /** The time of the first record that was seen waiting. Retention or compaction may have removed it since. */
  waitingSinceMs?: number;
  /** The time of the group's latest commit in any partition, and when that was read. */
  activity?: { readonly commitMs: number; readonly checkedMs: number };
}

export class OffsetWatch {
  private readonly offsets = new LRUCache<string, WatchedOffset>({ max: TRACKED_MAX });
  /** The groups whose commit history is being read. */
  readonly lookups = new Map<string, Promise<void>>();

  observe(groupId: string, key: string, offset: number, nowMs: number): WatchedOffset {
    const before = this.offsets.get(key);
    if (before?.offset === offset) {
      before.seenMs = nowMs;
      return before;
    }
    const isDated = before !== undefined && nowMs - before.seenMs <= OBSERVATION_GAP_MS_MAX;
    const watched = { groupId, offset, sinceMs: nowMs, isDated, seenMs: nowMs };
    this.offsets.set(key, watched);
    return watched;
  }

  retainGroups(groups: ReadonlyMap<string, unknown>): void {
    const deleted = [...this.offsets.entries().filter(([, { groupId }]) => !groups.has(groupId))];
    for (const [key] of deleted) this.offsets.delete(key);
  }
}
