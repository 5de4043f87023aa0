/**
 * Handles TxnOffsetCommit (28, KIP-98, KIP-447). The offsets take effect when the producer's
 * transaction commits.
 */
import { ErrorCode, type ErrorName, KafkaError } from "../../../protocol/errors.ts";
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type {
  TxnOffsetCommitRequest,
  TxnOffsetCommitResponse,
} from "../../../protocol/messages/28_txn_offset_commit.ts";
import type { CoordinatorResult } from "../../runtime/shard.ts";
import type { CommitPartitionCheck, RequestOrigin } from "../group.ts";
import type { GroupEnvironment } from "../group_store.ts";
import { isMetadataTooLong } from "./commit.ts";
import { NO_EXPIRY, offsetRecord } from "./committed_offset.ts";
import { commitOrigin } from "./mirror_ownership.ts";
import type { OffsetStore } from "./offset_store.ts";

const ALLOW_ALL_PARTITIONS: CommitPartitionCheck = () => {};

/** Clients of earlier versions expect ILLEGAL_GENERATION in place of these errors (KIP-1319). */
const SPECIFIC_ERRORS_VERSION = 6;
const SPECIFIC_ERRORS: readonly ErrorName[] = ["STALE_MEMBER_EPOCH", "GROUP_ID_NOT_FOUND"];

function translateError(error: unknown, version: number): unknown {
  if (version >= SPECIFIC_ERRORS_VERSION || !(error instanceof KafkaError)) return error;
  return SPECIFIC_ERRORS.includes(error.errorName) ? new KafkaError("ILLEGAL_GENERATION") : error;
}

function validateCommit(
  { groups }: GroupEnvironment,
  { version }: RequestOrigin,
  { groupId, memberId, groupInstanceId, generationIdOrMemberEpoch }: TxnOffsetCommitRequest,
): CommitPartitionCheck {
  const group = groups.find(groupId);
  if (group !== undefined) {
    return group.checkOffsetCommit({
      memberId,
      instanceId: groupInstanceId,
      generationOrEpoch: generationIdOrMemberEpoch,
      isTransactional: true,
      version,
    });
  }
  if (generationIdOrMemberEpoch < 0) return ALLOW_ALL_PARTITIONS;
  throw new KafkaError("GROUP_ID_NOT_FOUND", `Group ${groupId} not found.`);
}

/**
 * Builds the offset records of a request whose topics are resolved. Throws the group's validation
 * error, GROUP_ID_NOT_FOUND or ILLEGAL_GENERATION.
 */
export function commitTransactionalOffsets(
  environment: GroupEnvironment,
  store: OffsetStore,
  origin: RequestOrigin,
  request: TxnOffsetCommitRequest,
): CoordinatorResult<GroupRecord, TxnOffsetCommitResponse> {
  try {
    return commit(environment, store, validateCommit(environment, origin, request), request);
  } catch (error) {
    throw translateError(error, origin.version);
  }
}

function commit(
  environment: GroupEnvironment,
  store: OffsetStore,
  check: CommitPartitionCheck,
  { groupId, topics }: TxnOffsetCommitRequest,
): CoordinatorResult<GroupRecord, TxnOffsetCommitResponse> {
  const commitTimeMs = environment.context.now();
  const records: GroupRecord[] = [];
  const topicResponses = topics.map(({ name, topicId, partitions }) => ({
    name,
    topicId,
    partitions: partitions.map((each) => {
      const { partitionIndex, committedOffset, committedLeaderEpoch, committedMetadata } = each;
      if (isMetadataTooLong(committedMetadata, environment)) {
        return { partitionIndex, errorCode: ErrorCode.OFFSET_METADATA_TOO_LARGE };
      }
      check(name, topicId, partitionIndex);
      records.push(offsetRecord(groupId, name, partitionIndex, {
        offset: committedOffset,
        leaderEpoch: committedLeaderEpoch,
        metadata: committedMetadata ?? "",
        commitTimeMs,
        expireTimeMs: NO_EXPIRY,
        topicId,
        origin: commitOrigin(environment.context.image(), store, groupId, name, partitionIndex),
      }));
      return { partitionIndex, errorCode: ErrorCode.NONE };
    }),
  }));
  return { records, response: { topics: topicResponses } };
}
