/** Estimates the data that a config change makes eligible for deletion. */
import type { TopicImage } from "../../../host.ts";
import type { ConfigChange } from "../../api/configs.ts";
import type { DataLoss } from "../../api/data_loss.ts";
import type { CallerContext } from "../caller_context.ts";
import { type ClusterState, getClusterState } from "../cluster_state.ts";
import type { Entity } from "../configs.ts";
import { type CleanupChange, cleanupChanges, type TopicCleanupChange } from "./cleanup_changes.ts";
import { dataLossOf, type PartitionLog, topicLogs } from "./data_loss.ts";
import { NO_RECORD, type Offsets, offsetsAt } from "./topic_offsets.ts";

/** The first offsets that are young enough to be retained, by `retention.ms` and topic name. */
type RetainedOffsets = ReadonlyMap<number, ReadonlyMap<string, Offsets>>;

async function firstRetainedOffsets(
  { nodes, now }: ClusterState,
  changed: readonly TopicCleanupChange[],
): Promise<RetainedOffsets> {
  const byRetention = new Map<number, Set<TopicImage>>();
  for (const { topic, partitions } of changed) {
    for (const { retentionMs } of partitions) {
      if (retentionMs >= now) continue;
      byRetention.set(retentionMs, (byRetention.get(retentionMs) ?? new Set()).add(topic));
    }
  }
  const found = new Map<number, ReadonlyMap<string, Offsets>>();
  for (const [retentionMs, topics] of byRetention) {
    found.set(retentionMs, await offsetsAt(nodes, [...topics], now - retentionMs));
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

/** Returns an empty list if the changes, which must be valid, do not make any cleanup stricter. */
export async function configDataLoss(
  context: CallerContext,
  entity: Entity,
  changes: readonly ConfigChange[],
): Promise<DataLoss[]> {
  const changed = await cleanupChanges(context.serviceHost, entity, changes);
  if (changed.length === 0) return [];
  const state = getClusterState(context.serviceHost);
  // A log may have grown beyond the new limit since its size was cached.
  if (changed.some(({ partitions }) => partitions.some((each) => each.retentionBytes < Infinity))) {
    await Promise.all([state.sizes.refreshed(), state.tiered.refreshed()]);
  }
  // The end offsets are read first, so that records produced meanwhile never count as expired.
  const logs = await topicLogs(context, changed.map(({ topic }) => topic));
  const retained = await firstRetainedOffsets(state, changed);
  const losses: DataLoss[] = [];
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
    if (deletions.length > 0) losses.push(await dataLossOf(context, cause, deletions));
  }
  return losses;
}
