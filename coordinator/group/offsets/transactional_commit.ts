/**
 * Handles TxnOffsetCommit (28, KIP-98, KIP-447). The offsets take effect when the producer's
 * transaction commits.
 */
import { ErrorCode, KafkaError } from "../../../protocol/errors.ts";
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import { ZERO_UUID } from "../../../protocol/codec/uuid.ts";
import type {
  TxnOffsetCommitRequest,
  TxnOffsetCommitResponse,
} from "../../../protocol/messages/28_txn_offset_commit.ts";
import type { CoordinatorResult } from "../../runtime/shard.ts";
import type { CommitPartitionCheck, RequestOrigin } from "../group.ts";
import type { GroupEnvironment } from "../group_store.ts";
import { isMetadataTooLong } from "./commit.ts";
import { NO_EXPIRY, offsetRecord } from "./committed_offset.ts";

const ALLOW_ALL_PARTITIONS: CommitPartitionCheck = () => {};

/**
 * Maps STALE_MEMBER_EPOCH (KIP-848), which clients of this API do not understand, to
 * ILLEGAL_GENERATION.
 */
function translateError(error: unknown): unknown {
  const isStale = error instanceof KafkaError && error.errorName === "STALE_MEMBER_EPOCH";
  return isStale ? new KafkaError("ILLEGAL_GENERATION") : error;
}

function validateCommit(
  { groups }: GroupEnvironment,
  { version }: RequestOrigin,
  { groupId, memberId, groupInstanceId, generationId }: TxnOffsetCommitRequest,
): CommitPartitionCheck {
  const group = groups.find(groupId);
  if (group !== undefined) {
    return group.checkOffsetCommit({
      memberId,
      instanceId: groupInstanceId,
      generationOrEpoch: generationId,
      isTransactional: true,
      version,
    });
  }
  if (generationId < 0) return ALLOW_ALL_PARTITIONS;
  throw new KafkaError("ILLEGAL_GENERATION", `Group ${groupId} not found.`);
}

/**
 * Builds the offset records of a request whose topics all exist. Throws the group's validation
 * error or ILLEGAL_GENERATION.
 */
export function commitTransactionalOffsets(
  environment: GroupEnvironment,
  origin: RequestOrigin,
  request: TxnOffsetCommitRequest,
): CoordinatorResult<GroupRecord, TxnOffsetCommitResponse> {
  try {
    return commit(environment, validateCommit(environment, origin, request), request);
  } catch (error) {
    throw translateError(error);
  }
}

function commit(
  environment: GroupEnvironment,
  check: CommitPartitionCheck,
  { groupId, topics }: TxnOffsetCommitRequest,
): CoordinatorResult<GroupRecord, TxnOffsetCommitResponse> {
  const commitTimeMs = environment.context.now();
  const image = environment.context.image();
  const records: GroupRecord[] = [];
  const topicResponses = topics.map(({ name, partitions }) => ({
    name,
    partitions: partitions.map((each) => {
      const { partitionIndex, committedOffset, committedLeaderEpoch, committedMetadata } = each;
      if (isMetadataTooLong(committedMetadata, environment)) {
        return { partitionIndex, errorCode: ErrorCode.OFFSET_METADATA_TOO_LARGE };
      }
      const topicId = image.topicsByName.get(name)?.id ?? ZERO_UUID;
      check(name, topicId, partitionIndex);
      records.push(offsetRecord(groupId, name, partitionIndex, {
        offset: committedOffset,
        leaderEpoch: committedLeaderEpoch,
        metadata: committedMetadata ?? "",
        commitTimeMs,
        expireTimeMs: NO_EXPIRY,
        topicId,
      }));
      return { partitionIndex, errorCode: ErrorCode.NONE };
    }),
  }));
  return { records, response: { topics: topicResponses } };
}
