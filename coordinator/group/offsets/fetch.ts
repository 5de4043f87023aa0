/** Handles OffsetFetch (9). */
import { mapInSteps, type Steps } from "../../../lib/async/steps.ts";
import { ZERO_UUID } from "../../../protocol/codec/uuid.ts";
import { encodeOrigin, ORIGIN_TAG } from "../../../protocol/data/offset_origin.ts";
import { ErrorCode, KafkaError } from "../../../protocol/errors.ts";
import type { GroupEnvironment, GroupStore } from "../group_store.ts";
import { type FetchedGroup, noOffset, type RequestedGroup } from "./responses.ts";
import type { CommittedOffset } from "./committed_offset.ts";
import type { OffsetStore } from "./offset_store.ts";

type FetchedTopic = NonNullable<FetchedGroup["topics"]>[number];
type FetchedPartition = NonNullable<FetchedTopic["partitions"]>[number];

/** Returns whether the group exists. Throws if the group rejects the requesting member. */
function validateFetch(
  groups: GroupStore,
  { groupId, memberId, memberEpoch }: RequestedGroup,
): boolean {
  const group = groups.find(groupId);
  if (group === undefined) return false;
  try {
    group.checkOffsetFetch(memberId, memberEpoch);
    return true;
  } catch (error) {
    if (error instanceof KafkaError && error.errorName === "GROUP_ID_NOT_FOUND") return false;
    throw error;
  }
}

/** Whether the offset was committed for a different topic with the same name. */
function hasTopicIdMismatch(topicId: string, committed: CommittedOffset): boolean {
  return topicId !== ZERO_UUID && committed.topicId !== ZERO_UUID && committed.topicId !== topicId;
}

function partitionResponse(
  partitionIndex: number,
  topicId: string,
  committed: CommittedOffset | undefined,
  isPending: boolean,
  includesOrigin: boolean,
): FetchedPartition {
  if (isPending) return noOffset(partitionIndex, ErrorCode.UNSTABLE_OFFSET_COMMIT);
  if (committed === undefined || hasTopicIdMismatch(topicId, committed)) {
    return noOffset(partitionIndex, ErrorCode.NONE);
  }
  const { offset, leaderEpoch, metadata, origin } = committed;
  return {
    partitionIndex,
    committedOffset: offset,
    committedLeaderEpoch: leaderEpoch,
    metadata,
    errorCode: ErrorCode.NONE,
    ...includesOrigin && origin && { unknownTaggedFields: encodeOrigin(origin) },
  };
}

/**
 * Returns the offsets of the requested partitions, or all committed offsets if `topics` is null.
 * With `requireStable`, partitions with offsets in open transactions fail with
 * UNSTABLE_OFFSET_COMMIT (KIP-447). Throws if the group rejects the requesting member.
 */
export function* fetchOffsets(
  { groups, context }: GroupEnvironment,
  store: OffsetStore,
  request: RequestedGroup,
  requireStable: boolean,
): Steps<FetchedGroup> {
  const { groupId } = request;
  const groupExists = validateFetch(groups, request);
  const pending = requireStable ? store.pendingOf(groupId) : undefined;
  const requested = request.topics ?? (groupExists ? committedPartitions(store, groupId) : []);
  const includesOrigin = request.unknownTaggedFields?.some(({ tag }) => tag === ORIGIN_TAG) ??
    false;
  const topics: FetchedTopic[] = [];
  for (const { name, topicId, partitionIndexes } of requested) {
    const pendingOfTopic = pending?.get(name);
    // Offsets outlive their topic if no coordinator was loaded when it was deleted. A consumer that
    // fetches by name must not start a re-created topic at such an offset, or it would skip
    // records.
    const currentId = topicId === ZERO_UUID ? context.image().topicsByName.get(name)?.id : topicId;
    const partitions = yield* mapInSteps(partitionIndexes, (partition) =>
      partitionResponse(
        partition,
        currentId ?? ZERO_UUID,
        groupExists ? store.find(groupId, name, partition) : undefined,
        pendingOfTopic?.has(partition) === true,
        includesOrigin,
      ));
    topics.push({ name, topicId, partitions });
  }
  return { groupId, topics };
}

type RequestedTopics = NonNullable<RequestedGroup["topics"]>;

/** Lists all of a group's committed partitions in request form. */
function committedPartitions(store: OffsetStore, groupId: string): RequestedTopics {
  const byTopic = Map.groupBy(store.groupOffsets(groupId), ({ topic }) => topic);
  return Array.from(byTopic, ([name, entries]) => ({
    name,
    topicId: ZERO_UUID,
    partitionIndexes: entries.map(({ partition }) => partition).sort((a, b) => a - b),
  }));
}
