/** Fetches, commits and deletes a group's committed offsets. */
import type { RawTaggedField } from "../../protocol/schema/schema.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { OffsetCommit } from "../../protocol/messages/08_offset_commit.ts";
import { OffsetFetch } from "../../protocol/messages/09_offset_fetch.ts";
import { FindCoordinator } from "../../protocol/messages/10_find_coordinator.ts";
import { OffsetDelete } from "../../protocol/messages/47_offset_delete.ts";
import { type ClusterClient, isRetriableError, type Node, requireNoError } from "../cluster.ts";
import type { TopicPartition } from "../consumer/fetch.ts";
import type { MemberIdentity } from "../consumer/group_session.ts";
import { topicLayouts } from "../consumer/topic_layouts.ts";

/**
 * The last version that identifies topics by name. With topic IDs, OffsetFetch omits the offsets of
 * deleted topics.
 */
const TOPIC_NAMES_VERSION_MAX = 9;

/** One of them may be the coordinator, and one may be down. */
const BROKERS_QUERIED_MAX = 3;

const NO_OFFSET = -1;

export interface PartitionOffset extends TopicPartition {
  readonly offset: number;
}

export interface CommittedOffset extends PartitionOffset {
  /** The leader epoch of the last consumed record, or null if the commit did not include it. */
  readonly leaderEpoch: number | null;
  readonly metadata: string;
  readonly taggedFields?: RawTaggedField[];
}

/** Formats a partition as Kafka does: `topic-0`. */
export function partitionName(topic: string, partition: number): string {
  return `${topic}-${partition}`;
}

/** Orders by topic, then by partition. */
export function comparePartitions(a: TopicPartition, b: TopicPartition): number {
  if (a.topic !== b.topic) return a.topic < b.topic ? -1 : 1;
  return a.partition - b.partition;
}

export interface OffsetFetchOptions {
  /** Retries while a transaction has pending offsets for any of the partitions (KIP-447). */
  readonly requireStable?: boolean;
  /** Default: all that have a committed offset. */
  readonly partitions?: readonly TopicPartition[];
  /** Sent with each group. The offsets then include their tagged fields. */
  readonly taggedFields?: readonly RawTaggedField[];
  /** Called for each attempt (default: the client's cached coordinator). */
  readonly findCoordinator?: () => Promise<Node>;
}

/** One group's part of a coordinator's response. */
export interface FetchedOffsets<Offset> {
  readonly groupId: string;
  readonly errorCode: number;
  readonly offsets: Offset[];
}

/** Fetches the offsets of one coordinator's groups. `errorCode` is also set if only one partition failed. */
export async function committedOffsetsOn(
  cluster: ClusterClient,
  node: Node,
  groupIds: readonly string[],
  { requireStable = false, partitions, taggedFields }: OffsetFetchOptions = {},
): Promise<FetchedOffsets<CommittedOffset>[]> {
  const topics = partitions === undefined ? null : Array.from(
    Map.groupBy(partitions, ({ topic }) => topic),
    ([name, same]) => ({ name, partitionIndexes: same.map(({ partition }) => partition) }),
  );
  const request = {
    groups: groupIds.map((groupId) => ({ groupId, topics, unknownTaggedFields: taggedFields })),
    requireStable,
  };
  const { groups } = await cluster.sendToNode(node, OffsetFetch, request, TOPIC_NAMES_VERSION_MAX);
  return groups.map(({ groupId, errorCode, topics }) => {
    const offsets: CommittedOffset[] = [];
    for (const { name: topic, partitions } of topics) {
      for (const each of partitions) {
        errorCode ||= each.errorCode;
        if (each.committedOffset === NO_OFFSET) continue;
        offsets.push({
          topic,
          partition: each.partitionIndex,
          offset: each.committedOffset,
          leaderEpoch: each.committedLeaderEpoch < 0 ? null : each.committedLeaderEpoch,
          metadata: each.metadata ?? "",
          ...taggedFields && { taggedFields: each.unknownTaggedFields },
        });
      }
    }
    return { groupId, errorCode, offsets };
  });
}

/** Returns a group's committed offsets, keyed by `partitionName`. Throws `KafkaError`. */
export function committedOffsets(
  cluster: ClusterClient,
  groupId: string,
  options: OffsetFetchOptions = {},
): Promise<Map<string, CommittedOffset>> {
  return cluster.withRetries(async () => {
    const node = await (options.findCoordinator?.() ?? cluster.coordinator(groupId));
    const [{ errorCode, offsets }] = await committedOffsetsOn(cluster, node, [groupId], options);
    requireNoError(errorCode);
    return new Map(offsets.map((each) => [partitionName(each.topic, each.partition), each]));
  });
}

/** A partition whose commit failed. */
export interface FailedCommit extends TopicPartition {
  readonly errorCode: number;
}

const COORDINATOR_ERRORS: readonly number[] = [
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.NOT_COORDINATOR,
];

/** Throws a retriable `KafkaError` if a result has one of the coordinator's errors. */
export function retryOnCoordinatorError(results: readonly { readonly errorCode: number }[]): void {
  for (const { errorCode } of results) {
    if (COORDINATOR_ERRORS.includes(errorCode)) requireNoError(errorCode);
  }
}

/** An offset to commit, with optional metadata. */
export interface OffsetAndMetadata extends PartitionOffset {
  readonly metadata?: string;
  /** The leader epoch of the last consumed record, with which the next owner detects truncation (KIP-320). */
  readonly leaderEpoch?: number | null;
  /** If all offsets have one, the commit fails with UNKNOWN_TOPIC_ID for a topic that was recreated. */
  readonly topicId?: string;
}

/**
 * Commits offsets and returns the partitions that failed. Creates the group if it does not exist.
 * Without `member`, the commit succeeds only if the group is empty, and otherwise fails with
 * UNKNOWN_MEMBER_ID.
 */
export function commitOffsets(
  cluster: ClusterClient,
  groupId: string,
  offsets: readonly OffsetAndMetadata[],
  member?: MemberIdentity,
): Promise<FailedCommit[]> {
  return cluster.withRetries(() => sendCommit(cluster, groupId, offsets, member));
}

/** One attempt of `commitOffsets`. */
async function sendCommit(
  cluster: ClusterClient,
  groupId: string,
  offsets: readonly OffsetAndMetadata[],
  member: MemberIdentity = { memberId: "", epoch: -1 },
): Promise<FailedCommit[]> {
  const topics = [...Map.groupBy(offsets, ({ topic }) => topic)].map(([name, topicOffsets]) => ({
    name,
    topicId: topicOffsets.find(({ topicId }) => topicId !== undefined)?.topicId,
    partitions: topicOffsets.map(({ partition, offset, leaderEpoch, metadata = "" }) => ({
      partitionIndex: partition,
      committedOffset: offset,
      committedLeaderEpoch: leaderEpoch ?? -1,
      committedMetadata: metadata,
    })),
  }));
  const names = new Map(topics.map(({ topicId, name }) => [topicId, name]));
  const response = await cluster.sendToCoordinator(
    groupId,
    OffsetCommit,
    { groupId, generationIdOrMemberEpoch: member.epoch, memberId: member.memberId, topics },
    names.has(undefined) ? TOPIC_NAMES_VERSION_MAX : undefined,
  );
  const failed = response.topics.flatMap(({ name, topicId, partitions }) =>
    partitions
      .filter(({ errorCode }) => errorCode !== ErrorCode.NONE)
      .map(({ partitionIndex: partition, errorCode }) => ({
        topic: name || names.get(topicId)!,
        partition,
        errorCode,
      }))
  );
  retryOnCoordinatorError(failed);
  return failed;
}

/**
 * One attempt of `commitOffsets` that also protects a re-created topic if the coordinator accepts only topic names.
 * The IDs are then compared with fresh metadata, which leaves a window of one round trip.
 */
export async function sendCommitByTopicId(
  cluster: ClusterClient,
  groupId: string,
  offsets: readonly OffsetAndMetadata[],
  member?: MemberIdentity,
): Promise<FailedCommit[]> {
  const ids = new Map(offsets.map(({ topic, topicId }) => [topic, topicId]));
  const hasOneIdPerTopic = offsets.every(({ topic, topicId }) =>
    topicId && topicId === ids.get(topic)
  );
  const version = await cluster.versionOn(await cluster.coordinator(groupId), OffsetCommit);
  if (hasOneIdPerTopic && version > TOPIC_NAMES_VERSION_MAX) {
    return await sendCommit(cluster, groupId, offsets, member);
  }
  const layouts = await topicLayouts(cluster, [...ids.keys()], "throw");
  const isCurrent = ({ topic, topicId }: OffsetAndMetadata) =>
    topicId === undefined || topicId === layouts.get(topic)?.topicId;
  const current = offsets.filter(isCurrent);
  return [
    ...current.length === 0 ? [] : await sendCommit(cluster, groupId, current, member),
    ...offsets.filter((each) => !isCurrent(each))
      .map(({ topic, partition }) => ({ topic, partition, errorCode: ErrorCode.UNKNOWN_TOPIC_ID })),
  ];
}

/** Throws `KafkaError`: GROUP_SUBSCRIBED_TO_TOPIC if a member still consumes the topic. */
export async function deleteCommittedOffsets(
  cluster: ClusterClient,
  groupId: string,
  topic: string,
  partitions: readonly number[],
): Promise<void> {
  const response = await cluster.sendToCoordinator(groupId, OffsetDelete, {
    groupId,
    topics: [{ name: topic, partitions: partitions.map((partitionIndex) => ({ partitionIndex })) }],
  });
  requireNoError(response.errorCode);
  for (const { errorCode } of response.topics.flatMap(({ partitions }) => partitions)) {
    requireNoError(errorCode);
  }
}

/**
 * Finds a group's coordinator without trusting a broker that names itself. A deposed coordinator, which was paused or
 * is isolated from the controller, rejects no read until it learns of its successor. A task that started from its
 * outdated offsets would apply committed input again. Throws `KafkaError` or `ConnectionError`; the caller retries.
 */
export async function confirmedCoordinator(cluster: ClusterClient, groupId: string): Promise<Node> {
  const nodes = await cluster.nodes();
  const query = async (node: Node): Promise<Node> => {
    const request = { coordinatorKeys: [groupId] };
    const [{ errorCode, errorMessage, nodeId: id, host, port }] =
      (await cluster.sendToNode(node, FindCoordinator, request)).coordinators;
    requireNoError(errorCode, errorMessage);
    if (id !== node.id || nodes.length === 1) return { id, host, port };
    throw unconfirmed(groupId);
  };
  return await Promise.any(nodes.slice(0, BROKERS_QUERIED_MAX).map(query))
    .catch(({ errors }: AggregateError) => {
      throw errors.find((error) => !isRetriableError(error)) ?? unconfirmed(groupId);
    });
}

function unconfirmed(groupId: string): KafkaError {
  const message = `no other broker confirms the coordinator of group ${groupId}`;
  return new KafkaError("COORDINATOR_NOT_AVAILABLE", message);
}
