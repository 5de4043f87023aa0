/** Operations that work on a group of any type, although each type has different APIs. */
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { type ClusterClient, type Node, requireNoError } from "../cluster.ts";
import {
  commitOffsets,
  committedOffsets,
  deleteCommittedOffsets,
  type FailedCommit,
  partitionName,
  type PartitionOffset,
} from "./group_offsets.ts";
import {
  classicGroupsOn,
  consumerGroupsOn,
  describeGroup,
  type GroupDescription,
  type GroupType,
} from "./groups.ts";
import {
  alterShareOffsets,
  deleteShareOffsets,
  describeShareGroup,
  shareGroupsOn,
  shareOffsets,
} from "./share_groups.ts";
import { describeStreamsGroup, streamsGroupsOn } from "./streams_groups.ts";

function isOtherType(error: unknown): error is KafkaError {
  return error instanceof KafkaError &&
    (error.errorName === "GROUP_ID_NOT_FOUND" || error.errorName === "UNSUPPORTED_VERSION");
}

/** Throws `KafkaError`: GROUP_ID_NOT_FOUND if the group does not exist. */
export async function describeAnyGroup(
  cluster: ClusterClient,
  groupId: string,
): Promise<GroupDescription> {
  let firstError: KafkaError | undefined;
  for (
    const describe of [
      () => describeGroup(cluster, groupId),
      () => cluster.withRetries(() => describeShareGroup(cluster, groupId)),
      () => cluster.withRetries(() => describeStreamsGroup(cluster, groupId)),
    ]
  ) {
    try {
      return await describe();
    } catch (error) {
      if (!isOtherType(error)) throw error;
      firstError ??= error;
    }
  }
  throw firstError;
}

/** Counts the members of one coordinator's groups of one type. Omits the groups that cannot be described. */
export async function memberCountsOn(
  cluster: ClusterClient,
  node: Node,
  type: string,
  groupIds: string[],
): Promise<[groupId: string, count: number][]> {
  const describe =
    { Consumer: consumerGroupsOn, Share: shareGroupsOn, Streams: streamsGroupsOn }[type];
  const groups = await (describe ?? classicGroupsOn)(cluster, node, groupIds);
  return groups.filter(({ errorCode }) => errorCode === ErrorCode.NONE)
    .map(({ groupId, members }) => [groupId, members.length]);
}

export interface GroupRef {
  readonly groupId: string;
  readonly type: GroupType;
}

/** A committed offset, or a share group's start offset, which is null until its first fetch. */
export interface GroupOffset {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number | null;
}

/** Returns the offsets by `partitionName`. Throws `KafkaError`, even if only one is unavailable. */
export async function groupOffsets(
  cluster: ClusterClient,
  { groupId, type }: GroupRef,
): Promise<ReadonlyMap<string, GroupOffset>> {
  if (type !== "Share") return await committedOffsets(cluster, groupId);
  const offsets = new Map<string, GroupOffset>();
  for (const { topic, partition, startOffset, errorCode } of await shareOffsets(cluster, groupId)) {
    const name = partitionName(topic, partition);
    if (errorCode !== ErrorCode.NONE) {
      requireNoError(errorCode, `The start offset of group ${groupId} in ${name} is unavailable`);
    }
    offsets.set(name, { topic, partition, offset: startOffset });
  }
  return offsets;
}

/** Sets the offsets of an empty group, and returns the partitions that failed. */
export function resetGroupOffsets(
  cluster: ClusterClient,
  { groupId, type }: GroupRef,
  offsets: readonly PartitionOffset[],
): Promise<FailedCommit[]> {
  return (type === "Share" ? alterShareOffsets : commitOffsets)(cluster, groupId, offsets);
}

/**
 * Returns the offsets that a deletion for a topic, or for some of its partitions, selects. Throws
 * INVALID_REQUEST for only a part of a share group's topic, which the protocol cannot delete.
 */
export async function offsetsToDelete(
  cluster: ClusterClient,
  group: GroupRef,
  topic: string,
  partitions?: readonly number[],
): Promise<GroupOffset[]> {
  const all = [...(await groupOffsets(cluster, group)).values()]
    .filter((each) => each.topic === topic);
  const selected = all.filter(({ partition }) => partitions?.includes(partition) !== false);
  if (group.type !== "Share" || selected.length === all.length) return selected;
  throw new KafkaError(
    "INVALID_REQUEST",
    `A share group's offsets can only be deleted for a whole topic. Omit the partitions of ${topic}`,
  );
}

/** Deletes the offsets that `offsetsToDelete` returned. Throws `KafkaError`. */
export async function deleteGroupOffsets(
  cluster: ClusterClient,
  { groupId, type }: GroupRef,
  offsets: readonly GroupOffset[],
): Promise<void> {
  if (offsets.length === 0) return;
  const [{ topic }] = offsets;
  if (type === "Share") return await deleteShareOffsets(cluster, groupId, topic);
  await deleteCommittedOffsets(cluster, groupId, topic, offsets.map(({ partition }) => partition));
}
