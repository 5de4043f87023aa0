/**
 * How far the groups of this node's coordinator are: committed offsets, and how much their partitions
 * have beyond. There may be hundreds of thousands: columns of numbers, and names that are there anyway,
 * leave the garbage collector nothing to do.
 */
import { NO_LEADER, partitionOf } from "../../cluster/image/metadata_image.ts";
import type { GroupShard } from "../../coordinator/group/group_shard.ts";
import type { Steps } from "../../lib/async/pacer.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import type { Services } from "../../broker/dispatch/services.ts";
import type { EndsByTopic } from "./remote_end_offsets.ts";

/** An end that this node does not know. */
export const NO_LAG = -1;

export class GroupLags {
  readonly groups: {
    readonly ids: string[];
    readonly states: string[];
    readonly members: number[];
  } = { ids: [], states: [], members: [] };
  /** What a group has left to read of a topic, and the number of partitions whose lag is unknown. */
  readonly sums: {
    readonly groups: string[];
    readonly topics: string[];
    readonly lags: number[];
    readonly unknown: number[];
  } = { groups: [], topics: [], lags: [], unknown: [] };
  /** The same by partition, with the offset that was committed; empty where only sums are wanted. */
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
    if (lag === NO_LAG) unknown[i]++;
    else lags[i] += lag;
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
    // A replica outside the ISR, or one without a leader, may be arbitrarily far behind.
    const state = partitionOf(image, topic, partition);
    if (log.isOffline || !state || state.leader === NO_LEADER || !state.isr.includes(nodeId)) {
      continue;
    }
    let known = topics.get(topic);
    if (known === undefined) topics.set(topic, known = []);
    known[partition] = log;
  }
  return topics;
}

export interface LagOptions {
  readonly logs: LogsByTopic;
  /** The ends of partitions that have no log here. */
  readonly remoteEnds: EndsByTopic;
  /** One group, one topic, or null for all. */
  readonly group: string | null;
  readonly topic: string | null;
  /** Whether each partition is wanted, or only sums. */
  readonly withPartitions: boolean;
}

/** Adds the partitions to `found` of which a group has offsets, and this node has no log. */
export function* findRemote(
  shard: GroupShard,
  { logs, group, topic: onlyTopic }: Pick<LagOptions, "logs" | "group" | "topic">,
  found: Map<string, Set<number>>,
): Steps<void> {
  const visit = (topic: string, partition: number) => {
    if (onlyTopic !== null && topic !== onlyTopic) return;
    if (logs.get(topic)?.[partition] !== undefined) return;
    const known = found.get(topic);
    if (known === undefined) found.set(topic, new Set([partition]));
    else known.add(partition);
  };
  for (const { groupId } of shard.groups.all) {
    yield;
    if (group === null || groupId === group) shard.offsets.visitGroup(groupId, visit);
  }
}

/**
 * Adds the groups of a shard to `found`. An offset and the end of its partition are read in the same
 * moment, if its log is here; one that was committed beyond the end has no lag.
 */
export function* readLags(shard: GroupShard, options: LagOptions, found: GroupLags): Steps<void> {
  const { logs, remoteEnds, group: onlyGroup, topic: onlyTopic, withPartitions } = options;
  const { groups, partitions } = found;
  let group = "";
  const visit = (topic: string, partition: number, offset: number) => {
    if (onlyTopic !== null && topic !== onlyTopic) return;
    const end = logs.get(topic)?.[partition]?.highWatermark ??
      remoteEnds.get(topic)?.get(partition);
    const lag = end === undefined ? NO_LAG : Math.max(0, end - offset);
    found.addLag(group, topic, lag);
    if (!withPartitions) return;
    partitions.groups.push(group);
    partitions.topics.push(topic);
    partitions.indexes.push(partition);
    partitions.offsets.push(offset);
    partitions.lags.push(lag);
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
