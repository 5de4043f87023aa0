/** Builds OffsetCommit (8) and OffsetFetch (9) responses for each API version. */
import { ErrorCode } from "../../../protocol/errors.ts";
import type {
  OffsetCommitRequest,
  OffsetCommitResponse,
} from "../../../protocol/messages/08_offset_commit.ts";
import type {
  OffsetFetchRequest,
  OffsetFetchResponse,
} from "../../../protocol/messages/09_offset_fetch.ts";
import { ZERO_UUID } from "../../../protocol/codec/uuid.ts";
import { NO_LEADER_EPOCH, NO_OFFSET } from "./committed_offset.ts";

/** One group of an OffsetFetch request, normalized across versions. */
export type RequestedGroup = OffsetFetchRequest["groups"][number];
export type FetchedGroup = NonNullable<OffsetFetchResponse["groups"]>[number];

/** The first OffsetFetch versions with a group-level error and with multiple groups. */
const GROUP_ERROR_VERSION = 2;
const GROUPS_VERSION = 8;

/** Builds the response entry for a partition without an offset. */
export function noOffset(partitionIndex: number, errorCode: number) {
  return {
    partitionIndex,
    committedOffset: NO_OFFSET,
    committedLeaderEpoch: NO_LEADER_EPOCH,
    metadata: "",
    errorCode,
  };
}

/** Builds an OffsetCommit or TxnOffsetCommit response that fails every partition. */
export function commitFailure(
  { topics }: Pick<OffsetCommitRequest, "topics">,
  errorCode: number,
): OffsetCommitResponse {
  return {
    topics: topics.map(({ name, topicId, partitions }) => ({
      name,
      topicId,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
    })),
  };
}

/** Builds the response entry for a group whose offsets cannot be fetched. */
export function fetchFailure(
  { groupId, topics }: RequestedGroup,
  errorCode: number,
  version: number,
): FetchedGroup {
  if (version >= GROUP_ERROR_VERSION) return { groupId, topics: [], errorCode };
  return {
    groupId,
    topics: (topics ?? []).map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map((partition) => noOffset(partition, errorCode)),
    })),
  };
}

const LOG_ERROR_CODES: readonly number[] = [
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.NOT_ENOUGH_REPLICAS,
  ErrorCode.REQUEST_TIMED_OUT,
];

/**
 * Maps errors from the coordinator's log to NOT_COORDINATOR. Consumers before Kafka 3.9 treat the
 * original errors as fatal, but rediscover the coordinator on NOT_COORDINATOR.
 */
export function fetchErrorCode(errorCode: number): number {
  return LOG_ERROR_CODES.includes(errorCode) ? ErrorCode.NOT_COORDINATOR : errorCode;
}

/** Returns the groups of a request. Before version 8 there is exactly one. */
export function requestedGroups(
  { groups, groupId, topics }: OffsetFetchRequest,
  version: number,
): readonly RequestedGroup[] {
  if (version >= GROUPS_VERSION) return groups;
  return [{
    groupId,
    memberId: null,
    memberEpoch: -1,
    topics: topics?.map(({ name, partitionIndexes }) => ({
      name,
      topicId: ZERO_UUID,
      partitionIndexes,
    })) ?? null,
  }];
}

/** Builds the response from one result per group of `requestedGroups`. */
export function fetchResponse(
  groups: readonly FetchedGroup[],
  version: number,
): OffsetFetchResponse {
  if (version >= GROUPS_VERSION) return { groups };
  const [{ topics, errorCode }] = groups;
  return { topics, errorCode };
}
