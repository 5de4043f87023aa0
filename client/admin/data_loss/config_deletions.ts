/** Finds the offsets that stricter cleanup makes eligible for deletion. */
import type { CleanupChange, TopicCleanupChange } from "./cleanup_changes.ts";
import type { DataLoss, Deletion, PartitionLog, TopicLayout, TopicLog } from "./summary.ts";

/** ListOffsets returns this for a time after the last record. */
const NO_RECORD = -1;

/** Indexed by partition. An entry is null if it is unknown. */
type Offsets = readonly (number | null)[];

export interface LogReader<T extends TopicLayout> {
  readonly now: number;
  /** The result is parallel to `topics`. */
  logs(topics: readonly T[]): Promise<TopicLog[]>;
  offsetsAt(topics: readonly T[], timestamp: number): Promise<ReadonlyMap<string, Offsets>>;
}

/** The first offsets that are young enough to be retained, by `retention.ms` and topic name. */
type RetainedOffsets = ReadonlyMap<number, ReadonlyMap<string, Offsets>>;

async function firstRetainedOffsets<T extends TopicLayout>(
  { offsetsAt, now }: LogReader<T>,
  changed: readonly TopicCleanupChange<T>[],
): Promise<RetainedOffsets> {
  const byRetention = new Map<number, Set<T>>();
  for (const { topic, partitions } of changed) {
    for (const { retentionMs } of partitions) {
      if (retentionMs >= now) continue;
      byRetention.set(retentionMs, (byRetention.get(retentionMs) ?? new Set<T>()).add(topic));
    }
  }
  const found = new Map<number, ReadonlyMap<string, Offsets>>();
  for (const [retentionMs, topics] of byRetention) {
    found.set(retentionMs, await offsetsAt([...topics], now - retentionMs));
  }
  return found;
}

/** Assumes that all records have the same size. Rounds up, so that a log above the limit never loses 0. */
function firstOffsetWithin({ start, end, bytes }: PartitionLog, limit: number): number | null {
  if (limit === Infinity || start === end) return start;
  if (bytes === null) return null;
  return start + Math.ceil((end - start) * Math.max(0, 1 - limit / bytes));
}

interface Rule {
  readonly cause: DataLoss["cause"];
  readonly applies: (change: CleanupChange) => boolean;
  /** Returns the offset before which records are deleted. `byTime` is that of `retention.ms`. */
  readonly before: (
    log: PartitionLog,
    change: CleanupChange,
    byTime: number | null,
  ) => number | null;
}

const RULES: readonly Rule[] = [{
  cause: "retention",
  applies: ({ retentionMs, retentionBytes }) => Math.min(retentionMs, retentionBytes) < Infinity,
  before(log, { retentionBytes }, byTime) {
    const bySize = firstOffsetWithin(log, retentionBytes);
    if (byTime === NO_RECORD) return log.end;
    return byTime === null || bySize === null ? null : Math.max(byTime, bySize);
  },
}, {
  cause: "compaction",
  applies: ({ compactsMore }) => compactsMore,
  before: ({ end }) => end,
}, {
  cause: "remoteDeletion",
  applies: ({ deletesRemoteData }) => deletesRemoteData,
  before: ({ localStart }) => localStart,
}];

export async function configDeletions<T extends TopicLayout>(
  reader: LogReader<T>,
  changed: readonly TopicCleanupChange<T>[],
): Promise<Map<DataLoss["cause"], Deletion[]>> {
  // The end offsets are read first, so that records produced meanwhile never count as expired.
  const logs = await reader.logs(changed.map(({ topic }) => topic));
  const retained = await firstRetainedOffsets(reader, changed);
  const byCause = new Map<DataLoss["cause"], Deletion[]>();
  for (const { cause, applies, before } of RULES) {
    const deletions = changed.flatMap(({ topic, partitions }, t) => {
      if (!partitions.some(applies)) return [];
      const offsets = logs[t].partitions.map((log, i) => {
        const change = partitions[i];
        if (log === null || !applies(change)) return log?.start ?? null;
        const byTime = retained.get(change.retentionMs)?.get(topic.name)?.[i];
        const offset = before(log, change, byTime === undefined ? log.start : byTime);
        return offset === null ? null : Math.min(offset, log.end);
      });
      const isEstimate = partitions.some(({ wasCompacted, retentionBytes }) =>
        wasCompacted || (cause === "retention" && retentionBytes < Infinity)
      );
      return [{ ...logs[t], before: offsets, isEstimate }];
    });
    if (deletions.length > 0) byCause.set(cause, deletions);
  }
  return byCause;
}
