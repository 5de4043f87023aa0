/** Converts the read of a partition to its entry in a Fetch response. */
import type { Isolation } from "../../cluster/replicas/partition_reading.ts";
import { MOVABLE_MARK } from "../../protocol/data/movable_mark.ts";
import { SYNC_REQUEST } from "../../protocol/data/sync_request.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import type { LeaderHints } from "../handlers/shared/leader_hints.ts";
import type { PartitionData } from "./fetch_partition.ts";
import type { PartitionRead } from "./read_partitions.ts";

/** The first version whose clients understand KAFKA_STORAGE_ERROR. */
const STORAGE_ERROR_VERSION = 6;
const LEADER_HINTS_VERSION = 16;
const TAGGED_FIELDS_VERSION = 12;

export const NO_RECORDS = new Uint8Array(0);

/** Tagged fields are ordered by tag. */
const SYNC_REQUEST_AND_MOVABLE_MARK = [...SYNC_REQUEST, ...MOVABLE_MARK];

function followerTags(
  { requestsSync, isMovable }: PartitionRead,
): PartitionData["unknownTaggedFields"] {
  if (requestsSync) return isMovable ? SYNC_REQUEST_AND_MOVABLE_MARK : SYNC_REQUEST;
  return isMovable ? MOVABLE_MARK : undefined;
}

export function failedPartition(index: number, errorCode: number): PartitionData {
  return { partitionIndex: index, errorCode, highWatermark: -1, records: NO_RECORDS };
}

export function successfulData(
  read: PartitionRead,
  isolation: Isolation,
  version: number,
): PartitionData {
  const info = read.info!;
  const withAborted = isolation === "committed" && !info.tooLarge && info.divergingEpoch === null;
  const hasTags = version >= TAGGED_FIELDS_VERSION;
  return {
    partitionIndex: read.partition.index,
    highWatermark: info.highWatermark,
    lastStableOffset: info.lastStableOffset,
    logStartOffset: info.logStartOffset,
    divergingEpoch: info.divergingEpoch ?? undefined,
    snapshotId: hasTags ? read.purgeNotice : undefined,
    abortedTransactions: withAborted ? info.abortedTransactions : null,
    preferredReadReplica: read.preferredReplica,
    records: info.slice ?? NO_RECORDS,
    unknownTaggedFields: hasTags ? followerTags(read) : undefined,
  };
}

export function failedData(
  { partition, errorCode }: PartitionRead,
  hints: LeaderHints,
  version: number,
): PartitionData {
  const { index } = partition;
  const responseCode =
    errorCode === ErrorCode.KAFKA_STORAGE_ERROR && version < STORAGE_ERROR_VERSION
      ? ErrorCode.NOT_LEADER_OR_FOLLOWER
      : errorCode;
  const hasLeaderChanged = errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER ||
    errorCode === ErrorCode.FENCED_LEADER_EPOCH;
  const currentLeader = hasLeaderChanged && version >= LEADER_HINTS_VERSION
    ? hints.leaderOf(partition.topic!, index)
    : undefined;
  return { ...failedPartition(index, responseCode), abortedTransactions: null, currentLeader };
}
