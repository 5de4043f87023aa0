/** Evaluates the acknowledged writes. Times are Unix time in milliseconds. */
import { requireTrue } from "../report.ts";

/** Each node is the preferred leader of two. */
export const PARTITIONS: readonly number[] = [0, 1, 2, 3, 4, 5];

export interface StoredRecord {
  readonly partition: number;
  /** Negative if the producer did not learn it. */
  readonly offset: number;
  /** Unique among all partitions. */
  readonly key: number;
}

export interface Write extends StoredRecord {
  readonly sentMs: number;
  readonly acknowledgedMs: number;
}

/** Returns the partitions that have acknowledged no record that was sent since a time. */
export function stalledPartitions(writes: readonly Write[], sinceMs: number): number[] {
  return PARTITIONS.filter((partition) =>
    (writes.findLast((write) => write.partition === partition)?.sentMs ?? -Infinity) < sinceMs
  );
}

/** Returns the longest time within an interval for which one partition acknowledged nothing. */
export function longestGapMs(writes: readonly Write[], startMs: number, endMs: number): number {
  const lastMs = PARTITIONS.map(() => startMs);
  let longestMs = 0;
  for (const { partition, acknowledgedMs } of writes) {
    if (acknowledgedMs < startMs || acknowledgedMs > endMs) continue;
    longestMs = Math.max(longestMs, acknowledgedMs - lastMs[partition]);
    lastMs[partition] = acknowledgedMs;
  }
  return Math.max(longestMs, endMs - Math.min(...lastMs));
}

/** Returns the highest latency of the writes that were acknowledged since a time. */
export function slowestWriteMs(writes: readonly Write[], sinceMs: number): number {
  return writes.filter(({ acknowledgedMs }) => acknowledgedMs >= sinceMs)
    .reduce((max, { sentMs, acknowledgedMs }) => Math.max(max, acknowledgedMs - sentMs), 0);
}

/** Throws `CheckError` unless each write is stored at its offset. Returns the number of duplicates. */
export function requireStored(writes: readonly Write[], stored: readonly StoredRecord[]): number {
  const byKey = Map.groupBy(stored, ({ key }) => key);
  for (const { partition, offset, key } of writes) {
    const found = byKey.get(key) ?? [];
    requireTrue(
      found.some((each) => each.partition === partition && (offset < 0 || each.offset === offset)),
      `record ${key} was acknowledged at offset ${offset} of partition ${partition}, ` +
        `but the topic has ${JSON.stringify(found)}`,
    );
  }
  return stored.length - byKey.size;
}
