/** Reads the start offsets of share-partitions, and computes their lag from the leaders' offsets. */
import { NO_LEADER, partitionOf } from "../../../cluster/image/metadata_image.ts";
import { SHARE_GROUP_STATE_TOPIC } from "../../../config/internal_topics.ts";
import {
  DeliveryState,
  type SharePartitionKey,
  type ShareStatePersister,
  type StateSummary,
  type StoredState,
} from "../../../coordinator/share/persister.ts";
import { coordinatorKey } from "../../../coordinator/share/state/keys.ts";
import { forEachInSteps } from "../../../lib/async/steps.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { inSteps, mapAsyncInSteps, type StepContext } from "../../dispatch/incremental.ts";
import type { Services } from "../../dispatch/services.ts";
import { errorFields } from "./share_group_errors.ts";

/** A read with this leader epoch fences no leader. */
export const NO_LEADER_EPOCH = -1;

/** The start offset and the lag are -1 if they are unknown. */
export interface PartitionOffsets {
  readonly partitionIndex: number;
  startOffset: number;
  lag: number;
  leaderEpoch?: number;
}

export interface OffsetLookup {
  readonly key: SharePartitionKey;
  readonly topicName: string;
  /** Filled in by `readShareOffsets`. */
  readonly result: PartitionOffsets;
}

interface Summarized extends OffsetLookup {
  readonly summary: StateSummary;
}

interface LogRange {
  readonly start: number;
  readonly end: number;
}

/** A partition whose state cannot be read gets the error. If its leader is unavailable, the lag stays -1. */
export async function readShareOffsets(
  lookups: readonly OffsetLookup[],
  withLag: boolean,
  context: StepContext,
  sharePersister: Pick<ShareStatePersister, "read" | "readSummary"> =
    context.services.sharePersister,
): Promise<void> {
  const started: Summarized[] = [];
  await mapAsyncInSteps(context, lookups, (lookup) =>
    reportingErrors(lookup, async () => {
      requireCoordinator(context.services, lookup.key);
      const summary = await sharePersister.readSummary(lookup.key);
      lookup.result.startOffset = summary.startOffset;
      lookup.result.leaderEpoch = summary.leaderEpoch;
      const isKnown = summary.startOffset >= 0 && summary.deliveryCompleteCount >= 0;
      if (withLag && isKnown) started.push({ ...lookup, summary });
    }));
  // The end offsets are read last, so that they include every record that the summaries count.
  const rangeOf = await readLogRanges(started, context);
  await mapAsyncInSteps(context, started, (lookup) =>
    reportingErrors(lookup, async () => {
      const { key, summary: { startOffset, deliveryCompleteCount }, result } = lookup;
      const range = rangeOf(lookup);
      if (range === null) return;
      // The summary does not say how many of the completed records retention has deleted.
      result.lag = range.start > startOffset && deliveryCompleteCount > 0
        ? unfinishedRecords(await sharePersister.read(key, NO_LEADER_EPOCH), range)
        : Math.max(0, range.end - Math.max(startOffset, range.start) - deliveryCompleteCount);
    }));
}

/** The persister would retry for many seconds, and so delay the offsets of all other partitions. */
function requireCoordinator({ shareCoordinator, image }: Services, key: SharePartitionKey): void {
  const index = shareCoordinator.partitionOf(coordinatorKey(key));
  if (index === undefined) return;
  if (partitionOf(image, SHARE_GROUP_STATE_TOPIC, index)?.leader !== NO_LEADER) return;
  throw new KafkaError(
    "COORDINATOR_NOT_AVAILABLE",
    `Partition ${SHARE_GROUP_STATE_TOPIC}-${index} has no leader.`,
  );
}

export async function reportingErrors(
  { result }: OffsetLookup,
  read: () => Promise<void>,
): Promise<void> {
  try {
    await read();
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error;
    Object.assign(result, errorFields(error.code, error.detail));
  }
}

/** Counts the offsets in the log that are neither acknowledged nor archived. */
function unfinishedRecords({ startOffset, stateBatches }: StoredState, log: LogRange): number {
  const start = Math.max(startOffset, log.start);
  let count = Math.max(0, log.end - start);
  for (const { firstOffset, lastOffset, deliveryState: state } of stateBatches) {
    if (state !== DeliveryState.ACKNOWLEDGED && state !== DeliveryState.ARCHIVED) continue;
    count -= Math.max(0, Math.min(lastOffset + 1, log.end) - Math.max(firstOffset, start));
  }
  return count;
}

/** Returns null unless this broker leads the partition and knows its high watermark. */
function localRange({ replicas }: Services, { topicName, key }: OffsetLookup): LogRange | null {
  const partition = replicas.find(topicName, key.partition);
  if (!partition?.isLeader || partition.isWatermarkLagging || partition.imported !== null) {
    return null;
  }
  return { start: partition.log.logStartOffset, end: partition.upperOffset("highWatermark") };
}

/** Resolves with a function that returns a partition's range, or null if its leader did not respond. */
async function readLogRanges(
  lookups: readonly OffsetLookup[],
  context: StepContext,
): Promise<(lookup: OffsetLookup) => LogRange | null> {
  const { services } = context;
  const remote = new Map<string, Set<number>>();
  await inSteps(
    context,
    forEachInSteps(lookups, (lookup) => {
      if (localRange(services, lookup) !== null) return;
      const { topicName, key } = lookup;
      remote.set(topicName, (remote.get(topicName) ?? new Set<number>()).add(key.partition));
    }),
  );
  const [starts, ends] = await Promise.all([
    services.remoteOffsets(remote, "earliest"),
    services.remoteOffsets(remote, "latest"),
  ]);
  return (lookup) => {
    const start = starts.get(lookup.topicName)?.get(lookup.key.partition);
    const end = ends.get(lookup.topicName)?.get(lookup.key.partition);
    return start === undefined || end === undefined ? localRange(services, lookup) : { start, end };
  };
}
