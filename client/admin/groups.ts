/** Describes and deletes groups, and lists those of one coordinator. */
import { DecodeError, Reader } from "../../protocol/codec/reader.ts";
import { decode } from "../../protocol/codec/codec.ts";
import { ConsumerProtocolAssignment } from "../../protocol/data/consumer_protocol_assignment.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { DescribeGroups } from "../../protocol/messages/15_describe_groups.ts";
import { ListGroups } from "../../protocol/messages/16_list_groups.ts";
import { DeleteGroups } from "../../protocol/messages/42_delete_groups.ts";
import { ConsumerGroupDescribe } from "../../protocol/messages/69_consumer_group_describe.ts";
import type { Decoded } from "../../protocol/schema/schema.ts";
import { parseVersions } from "../../protocol/schema/versions.ts";
import { type ClusterClient, type Node, requireNoError } from "../cluster.ts";

export const GROUP_TYPES = ["Classic", "Consumer", "Share", "Streams"] as const;
export type GroupType = typeof GROUP_TYPES[number];

export const GROUP_STATES = [
  "PreparingRebalance",
  "CompletingRebalance",
  "Assigning",
  "Reconciling",
  "Stable",
  "Empty",
  "NotReady",
  "Dead",
] as const;

/** The protocol type of consumers, under both the classic and the consumer protocol. */
const CONSUMER_PROTOCOL = "consumer";

/** ConsumerGroupDescribe's member types (KIP-1099). */
const CLASSIC_MEMBER = 0;
const CONSUMER_MEMBER = 1;

export interface ListedGroup {
  readonly groupId: string;
  /** One of `GROUP_TYPES`, or empty if the broker is too old to report it. */
  readonly type: string;
  /** Empty if the group has only committed offsets and never had members. */
  readonly protocolType: string;
  /** One of `GROUP_STATES`, or empty if the broker is too old to report it. */
  readonly state: string;
}

/** Partitions by topic, both sorted. */
export type Assignment = ReadonlyMap<string, readonly number[]>;

/** Task IDs, such as `0_1` for partition 1 of subtopology 0. */
export interface StreamsTasks {
  readonly active: readonly string[];
  readonly standby: readonly string[];
  readonly warmup: readonly string[];
}

export interface StreamsMember {
  /** Identifies the application instance. Each of its threads is a member. */
  readonly processId: string;
  readonly topologyEpoch: number;
  /** The address for interactive queries (`application.server`). */
  readonly endpoint: { readonly host: string; readonly port: number } | null;
  readonly tasks: StreamsTasks;
  readonly targetTasks: StreamsTasks;
}

export interface Subtopology {
  readonly id: string;
  readonly sourceTopics: readonly string[];
  readonly repartitionSourceTopics: readonly string[];
  readonly repartitionSinkTopics: readonly string[];
  readonly changelogTopics: readonly string[];
}

export interface GroupMember {
  readonly memberId: string;
  readonly groupInstanceId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  /**
   * Null if the assignment does not use the consumer format, as with Kafka Connect or a custom
   * protocol. In a streams group, these are the input partitions of the active tasks.
   */
  readonly assignment: Assignment | null;
  /** This and the following fields are null in a classic group. */
  readonly rackId: string | null;
  readonly memberEpoch: number | null;
  readonly targetAssignment: Assignment | null;
  /** The protocol that this member uses. */
  readonly memberType: "classic" | "consumer" | null;
  readonly subscribedTopicNames: readonly string[] | null;
  readonly subscribedTopicRegex: string | null;
  /** Set only in a streams group. */
  readonly streams?: StreamsMember;
}

export interface GroupDescription {
  readonly groupId: string;
  readonly type: GroupType;
  readonly state: string;
  readonly protocolType: string;
  /** The assignor or other protocol that the members selected; empty if none is selected. */
  readonly assignor: string;
  readonly coordinator: Node;
  /** The epochs are null for a classic group. */
  readonly groupEpoch: number | null;
  readonly assignmentEpoch: number | null;
  readonly members: readonly GroupMember[];
  /** Set only for a streams group. */
  readonly topology?: { readonly epoch: number; readonly subtopologies: readonly Subtopology[] };
}

/** Which groups to list; an empty list means all. */
export interface GroupFilter {
  readonly states: readonly string[];
  readonly types: readonly string[];
}

/** Lists the groups of one coordinator. The list is incomplete if `errorCode` is set. */
export async function listGroupsOn(
  cluster: ClusterClient,
  node: Node,
  filter?: GroupFilter,
): Promise<{ errorCode: number; groups: ListedGroup[] }> {
  const request = { statesFilter: filter?.states ?? [], typesFilter: filter?.types ?? [] };
  const response = await cluster.sendToNode(node, ListGroups, request);
  const groups = response.groups.map(({ groupId, groupType, protocolType, groupState: state }) => {
    // Brokers return the type in lowercase, but Kafka's tools capitalize it.
    const type = GROUP_TYPES.find((each) => each.toLowerCase() === groupType.toLowerCase());
    return { groupId, type: type ?? groupType, protocolType, state };
  });
  return { errorCode: response.errorCode, groups };
}

/**
 * Describes a classic or consumer group. Throws `KafkaError`: GROUP_ID_NOT_FOUND if the group does
 * not exist or has another type. `describeAnyGroup` accepts all types.
 */
export function describeGroup(cluster: ClusterClient, groupId: string): Promise<GroupDescription> {
  return cluster.withRetries(async () => {
    try {
      return await describeConsumerGroup(cluster, groupId);
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      const { errorName } = error;
      if (errorName !== "GROUP_ID_NOT_FOUND" && errorName !== "UNSUPPORTED_VERSION") throw error;
      return await describeClassicGroup(cluster, groupId, error);
    }
  });
}

export async function consumerGroupsOn(cluster: ClusterClient, node: Node, groupIds: string[]) {
  return (await cluster.sendToNode(node, ConsumerGroupDescribe, { groupIds })).groups;
}

export async function classicGroupsOn(cluster: ClusterClient, node: Node, groupIds: string[]) {
  return (await cluster.sendToNode(node, DescribeGroups, { groups: groupIds })).groups;
}

async function describeConsumerGroup(
  cluster: ClusterClient,
  groupId: string,
): Promise<GroupDescription> {
  const coordinator = await cluster.coordinator(groupId);
  const [group] = await consumerGroupsOn(cluster, coordinator, [groupId]);
  requireNoError(group.errorCode, group.errorMessage);
  return consumerDescription(group, coordinator);
}

/** Converts a group from a ConsumerGroupDescribe response. */
export function consumerDescription(
  group: Decoded<typeof ConsumerGroupDescribe.response>["groups"][number],
  coordinator: Node,
): GroupDescription {
  return {
    groupId: group.groupId,
    type: "Consumer",
    state: group.groupState,
    protocolType: CONSUMER_PROTOCOL,
    assignor: group.assignorName,
    coordinator,
    groupEpoch: group.groupEpoch,
    assignmentEpoch: group.assignmentEpoch,
    members: group.members.map(({ instanceId, assignment, targetAssignment, ...member }) => ({
      memberId: member.memberId,
      groupInstanceId: instanceId,
      clientId: member.clientId,
      clientHost: member.clientHost,
      assignment: toAssignment(assignment.topicPartitions),
      rackId: member.rackId,
      memberEpoch: member.memberEpoch,
      targetAssignment: toAssignment(targetAssignment.topicPartitions),
      memberType: member.memberType === CLASSIC_MEMBER
        ? "classic"
        : member.memberType === CONSUMER_MEMBER
        ? "consumer"
        : null,
      subscribedTopicNames: member.subscribedTopicNames,
      subscribedTopicRegex: member.subscribedTopicRegex || null,
    })),
  };
}

/**
 * `consumerError` is the error from ConsumerGroupDescribe, which has the better message if the
 * group does not exist.
 */
async function describeClassicGroup(
  cluster: ClusterClient,
  groupId: string,
  consumerError: KafkaError,
): Promise<GroupDescription> {
  const coordinator = await cluster.coordinator(groupId);
  const [group] = await classicGroupsOn(cluster, coordinator, [groupId]);
  const { errorCode, errorMessage } = group;
  if (isGroupNotFound(group)) {
    if (consumerError.errorName === "GROUP_ID_NOT_FOUND") throw consumerError;
    throw new KafkaError("GROUP_ID_NOT_FOUND", errorMessage ?? `Group ${groupId} not found.`);
  }
  requireNoError(errorCode, errorMessage);
  return classicDescription(group, coordinator);
}

type ClassicGroup = Decoded<typeof DescribeGroups.response>["groups"][number];

/** Before version 6 (KIP-1043), a nonexistent group was described as Dead. */
export function isGroupNotFound({ errorCode, groupState }: ClassicGroup): boolean {
  return errorCode === ErrorCode.GROUP_ID_NOT_FOUND || groupState === "Dead";
}

/** Converts a group from a DescribeGroups response. */
export function classicDescription(
  { groupId, groupState, protocolType, protocolData, members }: ClassicGroup,
  coordinator: Node,
): GroupDescription {
  const isConsumer = protocolType === CONSUMER_PROTOCOL;
  return {
    groupId,
    type: "Classic",
    state: groupState,
    protocolType,
    assignor: protocolData,
    coordinator,
    groupEpoch: null,
    assignmentEpoch: null,
    members: members.map(({ memberId, groupInstanceId, clientId, clientHost, ...member }) => ({
      memberId,
      groupInstanceId,
      clientId,
      clientHost,
      assignment: isConsumer ? decodeAssignment(member.memberAssignment) : null,
      rackId: null,
      memberEpoch: null,
      targetAssignment: null,
      memberType: null,
      subscribedTopicNames: null,
      subscribedTopicRegex: null,
    })),
  };
}

export function toAssignment(
  topics: readonly { readonly topicName: string; readonly partitions: readonly number[] }[],
): Assignment {
  return new Map(
    topics
      .map(({ topicName, partitions }) =>
        [topicName, partitions.toSorted((a, b) => a - b)] as const
      )
      .sort(([a], [b]) => a < b ? -1 : 1),
  );
}

/**
 * Decodes a classic member's assignment: a version followed by a `ConsumerProtocolAssignment`.
 * Empty bytes are an empty assignment. Returns null if the bytes are malformed, which is possible
 * because brokers do not validate them.
 */
function decodeAssignment(bytes: Uint8Array): Assignment | null {
  if (bytes.length === 0) return new Map();
  try {
    const reader = new Reader(bytes);
    // A newer version only adds fields at the end.
    const { min, max } = parseVersions(ConsumerProtocolAssignment.versions);
    const version = reader.int16();
    if (version < min) return null;
    const { assignedPartitions } = decode(
      ConsumerProtocolAssignment,
      Math.min(version, max),
      reader,
    );
    return toAssignment(
      assignedPartitions.map(({ topic: topicName, partitions }) => ({ topicName, partitions })),
    );
  } catch (error) {
    if (error instanceof DecodeError) return null;
    throw error;
  }
}

/** Deletes an empty group. Throws `KafkaError`: NON_EMPTY_GROUP, GROUP_ID_NOT_FOUND. */
export function deleteGroup(cluster: ClusterClient, groupId: string): Promise<void> {
  return cluster.withRetries(async () => {
    const response = await cluster.sendToCoordinator(groupId, DeleteGroups, {
      groupsNames: [groupId],
    });
    requireNoError(response.results[0].errorCode, response.results[0].errorMessage);
  });
}
