/** Describes share groups (KIP-932), and reads, resets and deletes their offsets. */
import { ErrorCode } from "../../protocol/errors.ts";
import { FindCoordinator } from "../../protocol/messages/10_find_coordinator.ts";
import { ShareGroupDescribe } from "../../protocol/messages/77_share_group_describe.ts";
import { ReadShareGroupState } from "../../protocol/messages/84_read_share_group_state.ts";
import { DescribeShareGroupOffsets } from "../../protocol/messages/90_describe_share_group_offsets.ts";
import { AlterShareGroupOffsets } from "../../protocol/messages/91_alter_share_group_offsets.ts";
import { DeleteShareGroupOffsets } from "../../protocol/messages/92_delete_share_group_offsets.ts";
import type { Decoded } from "../../protocol/schema/schema.ts";
import type { StoredShareState } from "../../protocol/share_records/stored_state.ts";
import { type ClusterClient, type Node, requireNoError } from "../cluster.ts";
import {
  comparePartitions,
  type FailedCommit,
  type FetchedOffsets,
  type PartitionOffset,
  retryOnCoordinatorError,
} from "./group_offsets.ts";
import { type GroupDescription, toAssignment } from "./groups.ts";

/** FindCoordinator's key type for share-partitions. */
const SHARE_KEY = 2;
/** With this leader epoch, a read fences no leader. */
const NO_LEADER_EPOCH = -1;

export async function shareGroupsOn(cluster: ClusterClient, node: Node, groupIds: string[]) {
  return (await cluster.sendToNode(node, ShareGroupDescribe, { groupIds })).groups;
}

/** Throws `KafkaError`: GROUP_ID_NOT_FOUND if the group does not exist or has another type. */
export async function describeShareGroup(
  cluster: ClusterClient,
  groupId: string,
): Promise<GroupDescription> {
  const coordinator = await cluster.coordinator(groupId);
  const [group] = await shareGroupsOn(cluster, coordinator, [groupId]);
  requireNoError(group.errorCode, group.errorMessage);
  return {
    groupId,
    type: "Share",
    state: group.groupState,
    protocolType: "share",
    assignor: group.assignorName,
    coordinator,
    groupEpoch: group.groupEpoch,
    assignmentEpoch: group.assignmentEpoch,
    members: group.members.map((member) => ({
      memberId: member.memberId,
      groupInstanceId: null,
      clientId: member.clientId,
      clientHost: member.clientHost,
      assignment: toAssignment(member.assignment.topicPartitions),
      rackId: member.rackId,
      memberEpoch: member.memberEpoch,
      targetAssignment: null,
      memberType: null,
      subscribedTopicNames: member.subscribedTopicNames,
      subscribedTopicRegex: null,
    })),
  };
}

/** A share group's position in one partition. */
export interface ShareOffset {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  /**
   * The stored start offset. Finished records may follow it. Null until the first fetch has applied
   * `share.auto.offset.reset`, and if `errorCode` is set.
   */
  readonly startOffset: number | null;
  /** The number of records that are neither acknowledged nor archived, or null if it is unknown. */
  readonly lag: number | null;
  /** Set if the state cannot be read, for example because its share coordinator is unavailable. */
  readonly errorCode: number;
}

/**
 * Returns the offset at which a copy of the group should start. That is the end if all records are finished, because the
 * stored start offset trails the last acknowledgements. `endOffset` must have been read before the group's offsets.
 */
export function resumeOffset({ startOffset, lag }: ShareOffset, endOffset = 0): number | null {
  return startOffset !== null && lag === 0 ? Math.max(startOffset, endOffset) : startOffset;
}

/** Converts a group from a DescribeShareGroupOffsets response. The result is sorted. */
function toShareOffsets(
  { topics }: Decoded<typeof DescribeShareGroupOffsets.response>["groups"][number],
): ShareOffset[] {
  return topics.flatMap(({ topicName: topic, topicId, partitions }) =>
    partitions.map(({ partitionIndex: partition, startOffset, lag, errorCode }) => {
      const isKnown = errorCode === ErrorCode.NONE && startOffset >= 0;
      return {
        topic,
        topicId,
        partition,
        startOffset: isKnown ? startOffset : null,
        lag: isKnown && lag >= 0 ? lag : null,
        errorCode,
      };
    })
  ).sort(comparePartitions);
}

/** Fetches the offsets of one coordinator's groups. The caller checks the error codes. */
export async function shareOffsetsOn(
  cluster: ClusterClient,
  node: Node,
  groupIds: readonly string[],
): Promise<(FetchedOffsets<ShareOffset> & { errorMessage: string | null })[]> {
  const request = { groups: groupIds.map((groupId) => ({ groupId, topics: null })) };
  const { groups } = await cluster.sendToNode(node, DescribeShareGroupOffsets, request);
  return groups.map((group) => ({ ...group, offsets: toShareOffsets(group) }));
}

/**
 * Returns a group's offsets in all its partitions; none if the group does not exist. Throws
 * `KafkaError`.
 */
export function shareOffsets(cluster: ClusterClient, groupId: string): Promise<ShareOffset[]> {
  return cluster.withRetries(async () => {
    const [group] = await shareOffsetsOn(cluster, await cluster.coordinator(groupId), [groupId]);
    requireNoError(group.errorCode, group.errorMessage);
    return group.offsets;
  });
}

/**
 * Sets start offsets, which discards the delivery state of those partitions, and returns the
 * partitions that failed. Creates the group if it does not exist. Throws `KafkaError`:
 * NON_EMPTY_GROUP, or GROUP_ID_NOT_FOUND for a group of another type.
 */
export function alterShareOffsets(
  cluster: ClusterClient,
  groupId: string,
  offsets: readonly PartitionOffset[],
): Promise<FailedCommit[]> {
  const topics = Array.from(Map.groupBy(offsets, ({ topic }) => topic), ([topicName, ofTopic]) => ({
    topicName,
    partitions: ofTopic.map(({ partition, offset }) => ({
      partitionIndex: partition,
      startOffset: offset,
    })),
  }));
  return cluster.withRetries(async () => {
    const response = await cluster.sendToCoordinator(groupId, AlterShareGroupOffsets, {
      groupId,
      topics,
    });
    requireNoError(response.errorCode, response.errorMessage);
    const failed = response.responses.flatMap(({ topicName: topic, partitions }) =>
      partitions
        .filter(({ errorCode }) => errorCode !== ErrorCode.NONE)
        .map(({ partitionIndex: partition, errorCode }) => ({ topic, partition, errorCode }))
    );
    retryOnCoordinatorError(failed);
    return failed;
  });
}

/**
 * Deletes an empty group's state for all partitions of a topic. Throws `KafkaError`:
 * NON_EMPTY_GROUP, or UNKNOWN_TOPIC_OR_PARTITION if the group has no state for the topic.
 */
export async function deleteShareOffsets(
  cluster: ClusterClient,
  groupId: string,
  topicName: string,
): Promise<void> {
  const [result] = await cluster.withRetries(async () => {
    const response = await cluster.sendToCoordinator(groupId, DeleteShareGroupOffsets, {
      groupId,
      topics: [{ topicName }],
    });
    requireNoError(response.errorCode, response.errorMessage);
    retryOnCoordinatorError(response.responses);
    return response.responses;
  });
  requireNoError(result.errorCode, result.errorMessage);
}

/** Returns the topics that a group subscribes to or has offsets in. It does not retry. Throws `KafkaError` or `ConnectionError`. */
export async function shareGroupTopics(client: ClusterClient, groupId: string): Promise<string[]> {
  const coordinator = await client.coordinator(groupId);
  const [group] = await shareGroupsOn(client, coordinator, [groupId]);
  if (group.errorCode === ErrorCode.GROUP_ID_NOT_FOUND) return [];
  requireNoError(group.errorCode, group.errorMessage);
  const [stored] = await shareOffsetsOn(client, coordinator, [groupId]);
  requireNoError(stored.errorCode, stored.errorMessage);
  const subscribed = group.members.flatMap(({ subscribedTopicNames }) => subscribedTopicNames);
  return [...new Set([...subscribed, ...stored.offsets.map(({ topic }) => topic)])];
}

export interface SharePartition {
  readonly groupId: string;
  readonly topicId: string;
  readonly partition: number;
}

/** The share coordinator's key, which has the topic ID in Kafka's text form. */
export function sharePartitionKey({ groupId, topicId, partition }: SharePartition): string {
  return `${groupId}:${topicId}:${partition}`;
}

/** Groups partitions by the ID of their share coordinator, which is -1 if it is unavailable. */
export async function findShareCoordinators(
  cluster: ClusterClient,
  partitions: readonly SharePartition[],
): Promise<Map<number, SharePartition[]>> {
  const request = { keyType: SHARE_KEY, coordinatorKeys: partitions.map(sharePartitionKey) };
  const { coordinators } = await cluster.request(FindCoordinator, request);
  const nodeIds = new Map(coordinators.map(({ key, nodeId }) => [key, nodeId]));
  return Map.groupBy(partitions, (each) => nodeIds.get(sharePartitionKey(each)) ?? -1);
}

/** Omits the states that cannot be read. This requires CLUSTER_ACTION. */
export async function readShareStates(
  cluster: ClusterClient,
  node: Node,
  selected: readonly SharePartition[],
): Promise<(SharePartition & StoredShareState)[]> {
  const states: (SharePartition & StoredShareState)[] = [];
  for (const [groupId, ofGroup] of Map.groupBy(selected, ({ groupId }) => groupId)) {
    const topics = Array.from(Map.groupBy(ofGroup, (each) => each.topicId), ([topicId, same]) => ({
      topicId,
      partitions: same.map(({ partition }) => ({ partition, leaderEpoch: NO_LEADER_EPOCH })),
    }));
    const { results } = await cluster.sendToNode(node, ReadShareGroupState, { groupId, topics });
    for (const { topicId, partitions } of results) {
      for (const { errorCode, ...state } of partitions) {
        if (errorCode === ErrorCode.NONE) states.push({ groupId, topicId, ...state });
      }
    }
  }
  return states;
}
