/**
 * TxnOffsetCommit (28, KIP-98, KIP-447): offsets that count once the producer's transaction is
 * committed.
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

const admitAll: CommitPartitionCheck = () => {};

/** Clients of this API know no epochs of members (KIP-848). */
function told(error: unknown): unknown {
  const isStale = error instanceof KafkaError && error.errorName === "STALE_MEMBER_EPOCH";
  return isStale ? new KafkaError("ILLEGAL_GENERATION") : error;
}

function admit(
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
  if (generationId < 0) return admitAll;
  throw new KafkaError("ILLEGAL_GENERATION", `Group ${groupId} does not exist`);
}

/**
 * Commits what the request says, within the transaction; topics exist. Throws what the group says of
 * whoever commits, or ILLEGAL_GENERATION.
 */
export function commitTransactionalOffsets(
  environment: GroupEnvironment,
  origin: RequestOrigin,
  request: TxnOffsetCommitRequest,
): CoordinatorResult<GroupRecord, TxnOffsetCommitResponse> {
  try {
    return commit(environment, admit(environment, origin, request), request);
  } catch (error) {
    throw told(error);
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
  const answers = topics.map(({ name, partitions }) => ({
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
  return { records, response: { topics: answers } };
}
