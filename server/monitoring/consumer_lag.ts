/**
 * The committed offsets and consumer lag of the groups that this node coordinates. There may be
 * hundreds of thousands, so they are stored as columns of numbers and existing strings to avoid
 * garbage collection.
 */
import { NO_LEADER, partitionOf } from "../../cluster/image/metadata_image.ts";
import { isImportedTopic } from "../../cluster/image/read_only_mode.ts";
import type { GroupShard } from "../../coordinator/group/group_shard.ts";
import type { Steps } from "../../lib/async/steps.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import type { Services } from "../../broker/dispatch/services.ts";
import type { OffsetsByTopic } from "../../broker/fetch/remote_offsets.ts";

/** The lag of a partition whose end offset is unknown. */
export const UNKNOWN_LAG = -1;

export class GroupLags {
  readonly groups: {
    readonly ids: string[];
    readonly states: string[];
    readonly members: number[];
  } = { ids: [], states: [], members: [] };
  /** The total lag per group and topic, and the number of partitions whose lag is unknown. */
  readonly sums: {
    readonly groups: string[];
    readonly topics: string[];
    readonly lags: number[];
    readonly unknown: number[];
  } = { groups: [], topics: [], lags: [], unknown: [] };
  /** The lag and committed offset per partition. Empty if only sums were requested. */
  readonly partitions: {
    readonly groups: string[];
    readonly topics: string[];
    readonly indexes: number[];
    readonly offsets: number[];
    readonly lags: number[];
  } = { groups: [], topics: [], indexes: [], offsets: [], lags: [] };

  addLag(group: string, topic: string, lag: number): void {
    const { groups, topics, lags, unknown } = this.sums;
    let i = groups.length - 1;
    while (i >= 0 && groups[i] === group && topics[i] !== topic) i--;
    if (i < 0 || groups[i] !== group) {
      i = groups.push(group) - 1;
      topics.push(topic);
      lags.push(0);
      unknown.push(0);
    }
    if (lag === UNKNOWN_LAG) unknown[i]++;
    else lags[i] += lag;
  }

  addPartition(group: string, topic: string, index: number, offset: number, lag: number): void {
    const { groups, topics, indexes, offsets, lags } = this.partitions;
    groups.push(group);
    topics.push(topic);
    indexes.push(index);
    offsets.push(offset);
    lags.push(lag);
  }
}

/** The open logs of a node whose high watermark is current, by topic and partition. */
export type LogsByTopic = ReadonlyMap<string, readonly PartitionLog[]>;

export function* logsByTopic(
  { logs, image, nodeId }: Pick<Services, "logs" | "image" | "nodeId">,
): Steps<LogsByTopic> {
  const topics = new Map<string, PartitionLog[]>();
  for (const log of logs.all) {
    const { topic, partition } = log.partition;
    yield;
    // The local log of an imported partition is empty.
    if (log.config.remote !== null && isImportedTopic(image, topic)) continue;
    // A replica outside the ISR, or one without a leader, may be arbitrarily far behind.
    const state = partitionOf(image, topic, partition);
    if (log.isOffline || !state || state.leader === NO_LEADER || !state.isr.includes(nodeId)) {
      continue;
    }
    let partitions = topics.get(topic);
    if (partitions === undefined) topics.set(topic, partitions = []);
    partitions[partition] = log;
  }
  return topics;
}

export interface LagOptions {
  readonly logs: LogsByTopic;
  /** The end offsets of partitions that have no local log. */
  readonly remoteEnds: OffsetsByTopic;
  /** Filters by group and by topic. Null matches all. */
  readonly group: string | null;
  readonly topic: string | null;
  /** Whether to include each partition, or only the sums. */
  readonly withPartitions: boolean;
}

/** Adds the partitions that have a committed offset but no local log to `found`. */
export function* findRemote(
  shard: GroupShard,
  { logs, group, topic: onlyTopic }: Pick<LagOptions, "logs" | "group" | "topic">,
  found: Map<string, Set<number>>,
): Steps<void> {
  const visit = (topic: string, partition: number) => {
    if (onlyTopic !== null && topic !== onlyTopic) return;
    if (logs.get(topic)?.[partition] !== undefined) return;
    const partitions = found.get(topic);
    if (partitions === undefined) found.set(topic, new Set([partition]));
    else partitions.add(partition);
  };
  for (const { groupId } of shard.groups.all) {
    yield;
    if (group === null || groupId === group) shard.offsets.visitGroup(groupId, visit);
  }
}

/**
 * Adds the groups of a shard to `found`. For a local log, the committed offset and the end offset
 * are read atomically. An offset beyond the end has a lag of 0.
 */
export function* readLags(shard: GroupShard, options: LagOptions, found: GroupLags): Steps<void> {
  const { logs, remoteEnds, group: onlyGroup, topic: onlyTopic, withPartitions } = options;
  const { groups } = found;
  let group = "";
  const visit = (topic: string, partition: number, offset: number) => {
    if (onlyTopic !== null && topic !== onlyTopic) return;
    const end = logs.get(topic)?.[partition]?.highWatermark ??
      remoteEnds.get(topic)?.get(partition);
    const lag = end === undefined ? UNKNOWN_LAG : Math.max(0, end - offset);
    found.addLag(group, topic, lag);
    if (withPartitions) found.addPartition(group, topic, partition, offset, lag);
  };
  for (const { groupId, stateName, memberCount } of shard.groups.all) {
    yield;
    if (onlyGroup !== null && groupId !== onlyGroup) continue;
    groups.ids.push(groupId);
    groups.states.push(stateName);
    groups.members.push(memberCount);
    group = groupId;
    shard.offsets.visitGroup(groupId, visit);
  }
}
