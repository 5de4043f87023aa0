/** Sums up the records and bytes that a change deletes, and finds the groups that have not consumed them. */
import type { TopicImage } from "../../../host.ts";
import type { Steps } from "../../../../lib/async/pacer.ts";
import type { DataLoss } from "../../api/data_loss.ts";
import type { CallerContext } from "../caller_context.ts";
import { getClusterState } from "../cluster_state.ts";
import type { CommittedTopic, TopicConsumers } from "../groups/group_offsets.ts";
import { lowerBound } from "../partial.ts";
import { type LogSizes, sizeOf } from "./log_sizes.ts";
import type { TieredSizes } from "./tiered_sizes.ts";
import { type TopicOffsets, topicOffsets } from "./topic_offsets.ts";

/** The maximum number of topics, and of groups, that a result names. */
const LISTED_MAX = 20;

export interface PartitionLog {
  readonly start: number;
  readonly end: number;
  /** The size of the local and remote data, counting each record once. Null if unknown. */
  readonly bytes: number | null;
  /** Records before this offset exist only in remote storage. Null if unknown. */
  readonly localStart: number | null;
}

export interface TopicLog {
  readonly topic: TopicImage;
  /** Null for an unavailable partition. */
  readonly partitions: readonly (PartitionLog | null)[];
}

/** The part of a topic that a change deletes. */
export interface Deletion extends TopicLog {
  /** For each partition, the offset before which records are deleted. Null if unknown. */
  readonly before: readonly (number | null)[];
  /** Whether the offsets are only an estimate of the number of records. */
  readonly isEstimate: boolean;
}

function partitionLog(
  topic: TopicImage,
  partition: number,
  { beginnings, ends }: TopicOffsets,
  sizes: LogSizes,
  tiered: TieredSizes,
): PartitionLog | null {
  const [start, end] = [beginnings[partition], ends[partition]];
  if (start === null || end === null) return null;
  const local = sizeOf(sizes, topic.partitions[partition].leader, topic.name, partition);
  // A cached size can predate the partition's first records.
  const known = (bytes: number | null) => bytes === 0 && end > start ? null : bytes;
  if (!tiered.topics.has(topic.id)) return { start, end, bytes: known(local), localStart: start };
  const leader = tiered.topics.get(topic.id)![partition];
  const localStart = leader?.localStartOffset ?? null;
  if (!leader?.remote || local === null) return { start, end, bytes: null, localStart };
  const { remote, uploadLag, localStartOffset } = leader;
  const localOnlyShare = (end - Math.max(remote.endOffset, localStartOffset)) /
    Math.max(1, end - localStartOffset);
  const localOnly = uploadLag?.bytes ?? local * Math.max(0, localOnlyShare);
  return { start, end, bytes: known(remote.bytes + localOnly), localStart };
}

export async function topicLogs(
  { serviceHost }: CallerContext,
  topics: readonly TopicImage[],
): Promise<TopicLog[]> {
  const state = getClusterState(serviceHost);
  const [offsets, sizes, tiered] = await Promise.all([
    topicOffsets(state.nodes, topics),
    state.sizes.get(),
    state.tiered.get(),
  ]);
  return topics.map((topic) => ({
    topic,
    partitions: topic.partitions.map((_, i) =>
      partitionLog(topic, i, offsets.get(topic.name)!, sizes, tiered)
    ),
  }));
}

/** A group has consumed nothing in a partition for which it has no committed offset. */
function countUnconsumed({ partitions, before }: Deletion, committed: CommittedTopic): number {
  const indexes = new Map(committed.partitions.map((partition, i) => [partition, i]));
  let sum = 0;
  for (const [partition, log] of partitions.entries()) {
    if (log === null) continue;
    const i = indexes.get(partition);
    const next = Math.max(log.start, i === undefined ? 0 : committed.offsets[i]);
    // A share group may have finished records after its first unfinished one.
    const lag = i === undefined ? null : committed.share?.[i].lag;
    sum += Math.max(0, Math.min((before[partition] ?? 0) - next, lag ?? Infinity));
  }
  return sum;
}

function totalsOf({ partitions, before }: Deletion) {
  const totals = { records: 0, bytes: 0, hasBytes: true, isPartial: false, isComplete: true };
  for (const [partition, log] of partitions.entries()) {
    const offset = before[partition];
    if (log === null || offset === null) {
      totals.isComplete = false;
    } else if (offset > log.start) {
      totals.records += offset - log.start;
      totals.bytes += (log.bytes ?? 0) * (offset - log.start) / (log.end - log.start);
      totals.hasBytes &&= log.bytes !== null;
      // The first segment can still hold records from before the log start offset.
      totals.isPartial ||= offset < log.end || log.start > 0;
    }
  }
  return totals;
}

function largest(records: ReadonlyMap<string, number>): [string, number][] {
  return [...records].sort(([a, x], [b, y]) => y - x || (a < b ? -1 : 1)).slice(0, LISTED_MAX);
}

function* summarize(
  cause: DataLoss["cause"],
  deletions: readonly Deletion[],
  consumers: TopicConsumers,
  canDescribeGroup: (groupId: string) => boolean,
): Steps<DataLoss> {
  const [topics, groups] = [new Map<string, number>(), new Map<string, number>()];
  const all = [];
  let hasHiddenGroups = false;
  for (const deletion of deletions) {
    yield;
    const totals = totalsOf(deletion);
    all.push({ ...totals, isEstimate: deletion.isEstimate && totals.records > 0 });
    if (totals.records === 0) continue;
    topics.set(deletion.topic.name, totals.records);
    for (const committed of consumers.byTopic.get(deletion.topic.name) ?? []) {
      yield;
      const { groupId } = committed;
      const unconsumed = countUnconsumed(deletion, committed);
      if (unconsumed === 0) continue;
      if (canDescribeGroup(groupId)) groups.set(groupId, (groups.get(groupId) ?? 0) + unconsumed);
      else hasHiddenGroups = true;
    }
  }
  const isComplete = all.every((each) => each.isComplete);
  const bytes = Math.round(all.reduce((sum, each) => sum + each.bytes, 0));
  return {
    cause,
    records: lowerBound(all.reduce((sum, each) => sum + each.records, 0), isComplete),
    areRecordsEstimated: all.some((each) => each.isEstimate),
    bytes: all.every((each) => each.hasBytes) ? lowerBound(bytes, isComplete) : null,
    areBytesEstimated: all.some((each) => each.isPartial),
    isComplete,
    topics: largest(topics).map(([name, records]) => ({ name, records })),
    topicCount: topics.size,
    groups: largest(groups).map(([groupId, records]) => ({ groupId, records })),
    groupCount: groups.size,
    areGroupsComplete: isComplete && !hasHiddenGroups &&
      consumers.unavailableCoordinators.length === 0,
  };
}

/** Topics that the caller may not describe count as unknown. */
export async function dataLossOf(
  { serviceHost, caller }: CallerContext,
  cause: DataLoss["cause"],
  deletions: readonly Deletion[],
): Promise<DataLoss> {
  const canDescribe = serviceHost.describeFilter(caller, "TOPIC");
  const visible = deletions.map((each) =>
    canDescribe(each.topic.name) ? each : { ...each, before: each.before.map(() => null) }
  );
  const consumers = await getClusterState(serviceHost).consumers.get();
  return await serviceHost.pacer.run(
    summarize(cause, visible, consumers, serviceHost.describeFilter(caller, "GROUP")),
  );
}
