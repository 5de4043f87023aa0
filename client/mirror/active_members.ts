/** Finds the groups that have members, of every group type, and the topics that those members consume. */
import { chunks } from "../../lib/collections/chunks.ts";
import { decode } from "../../protocol/codec/codec.ts";
import { DecodeError, Reader } from "../../protocol/codec/reader.ts";
import { ConsumerProtocolSubscription } from "../../protocol/data/consumer_protocol_subscription.ts";
import { ErrorCode, errorMessage } from "../../protocol/errors.ts";
import { listAvailableGroups } from "../admin/all_groups.ts";
import { committedOffsetsOn } from "../admin/group_offsets.ts";
import {
  classicDescription,
  classicGroupsOn,
  consumerGroupsOn,
  type ListedGroup,
} from "../admin/groups.ts";
import { shareGroupsOn, shareOffsetsOn } from "../admin/share_groups.ts";
import { streamsGroupsOn } from "../admin/streams_groups.ts";
import { coordinatorsUnavailableError } from "../availability.ts";
import { type ClusterClient, type Node, requireNoError } from "../cluster.ts";

const GROUPS_PER_REQUEST = 200;

export interface GroupBatch {
  readonly node: Node;
  readonly type: string;
  readonly ids: string[];
}

interface DescribedGroup {
  readonly groupId: string;
  readonly errorCode: number;
  /** Each member's topics. The list is empty if they are unknown, as during a rebalance. */
  readonly members: readonly (readonly string[])[];
}

/** Lists the groups in batches of one coordinator and type. Throws if a coordinator is unavailable. */
export async function listGroupBatches(
  client: ClusterClient,
  isWanted: (group: ListedGroup) => boolean = () => true,
): Promise<GroupBatch[]> {
  const listing = await listAvailableGroups(client, { states: [], types: [] });
  const { groups, coordinators, unavailableCoordinators: unavailable } = listing;
  if (unavailable.length > 0) throw coordinatorsUnavailableError(unavailable);
  const byNode = Map.groupBy(groups.filter(isWanted), ({ groupId }) => coordinators.get(groupId)!);
  return [...byNode].flatMap(([node, ofNode]) =>
    [...Map.groupBy(ofNode, ({ type }) => type)].flatMap(([type, ofType]) =>
      [...chunks(ofType, GROUPS_PER_REQUEST)]
        .map((chunk) => ({ node, type, ids: chunk.map(({ groupId }) => groupId) }))
    )
  );
}

export function requireGroup({ groupId, errorCode }: { groupId: string; errorCode: number }): void {
  requireNoError(errorCode, `group ${groupId}: ${errorMessage(errorCode)}`);
}

function subscribedTopics(metadata: Uint8Array): readonly string[] {
  try {
    const reader = new Reader(metadata);
    // Later versions only add fields at the end.
    reader.int16();
    return decode(ConsumerProtocolSubscription, 0, reader).topics;
  } catch (error) {
    if (error instanceof DecodeError) return [];
    throw error;
  }
}

async function describeBatch(
  client: ClusterClient,
  { node, type, ids }: GroupBatch,
): Promise<DescribedGroup[]> {
  if (type === "Consumer" || type === "Share") {
    const groups = await (type === "Share" ? shareGroupsOn : consumerGroupsOn)(client, node, ids);
    return groups.map((group) => ({
      ...group,
      members: group.members.map(({ subscribedTopicNames, assignment }) => [
        ...subscribedTopicNames,
        ...assignment.topicPartitions.map(({ topicName }) => topicName),
      ]),
    }));
  }
  if (type === "Streams") {
    return (await streamsGroupsOn(client, node, ids)).map((group) => {
      const topics = (group.topology?.subtopologies ?? []).flatMap((each) => [
        ...each.sourceTopics,
        ...[...each.repartitionSourceTopics, ...each.stateChangelogTopics].map(({ name }) => name),
      ]);
      return { ...group, members: group.members.map(() => topics) };
    });
  }
  return (await classicGroupsOn(client, node, ids)).map((group) => ({
    ...group,
    members: classicDescription(group, node).members.map(({ assignment }, i) => [
      ...assignment?.keys() ?? [],
      ...group.protocolType === "consumer" ? subscribedTopics(group.members[i].memberMetadata) : [],
    ]),
  }));
}

/**
 * Returns the topics of each group that has members. If a member's topics are unknown, those with committed offsets
 * are assumed. Throws if a group cannot be described, unless the caller may not: then it is added to `denied`.
 */
export async function readActiveGroups(
  client: ClusterClient,
  isSelected: (groupId: string) => boolean = () => true,
  denied = new Set<string>(),
): Promise<Map<string, Set<string>>> {
  const active = new Map<string, Set<string>>();
  const batches = await listGroupBatches(
    client,
    ({ state, groupId }) => !["Empty", "Dead"].includes(state) && isSelected(groupId),
  );
  for (const batch of batches) {
    const unknown: string[] = [];
    for (const group of await describeBatch(client, batch)) {
      const { groupId, errorCode, members } = group;
      if (errorCode === ErrorCode.GROUP_AUTHORIZATION_FAILED) denied.add(groupId);
      if (errorCode === ErrorCode.GROUP_ID_NOT_FOUND || denied.has(groupId)) continue;
      // A group is not described at all if one of its topics is hidden from the caller.
      const isHidden = errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED;
      if (!isHidden) requireGroup(group);
      if (isHidden || members.length > 0) active.set(groupId, new Set(members.flat()));
      if (isHidden || members.some(({ length }) => length === 0)) unknown.push(groupId);
    }
    if (unknown.length === 0) continue;
    const offsetsOn = batch.type === "Share" ? shareOffsetsOn : committedOffsetsOn;
    for (const group of await offsetsOn(client, batch.node, unknown)) {
      requireGroup(group);
      for (const { topic } of group.offsets) active.get(group.groupId)!.add(topic);
    }
  }
  return active;
}
