/**
 * API 28, TxnOffsetCommit (KIP-98, KIP-447): writes offsets that take effect when the transaction
 * commits. From version 6 on, topics are identified by ID (KIP-1319).
 */
import { GROUP_METADATA_TOPIC } from "../../coordinator/group/group_coordinator.ts";
import { commitFailure } from "../../coordinator/group/offsets/responses.ts";
import { resolveTransactionalCommit } from "../../coordinator/group/offsets/topics.ts";
import { toClientError } from "../../coordinator/runtime/client_error.ts";
import { ErrorCode, errorName, KafkaError } from "../../protocol/errors.ts";
import {
  TxnOffsetCommit,
  type TxnOffsetCommitRequest,
  type TxnOffsetCommitResponse,
} from "../../protocol/messages/28_txn_offset_commit.ts";
import { NO_SEQUENCE } from "../../protocol/records/batch.ts";
import type { VerificationGuard } from "../../storage/producer/transaction_verification.ts";
import { apiHandler, type RequestContext } from "../dispatch/api_handler.ts";
import { originOf } from "./shared/request_origin.ts";
import {
  bumpsEpoch,
  type TransactionSupport,
} from "../transactions/add_partitions_to_txn_manager.ts";
import { verifyInRounds } from "../transactions/verification_rounds.ts";
import { enforcePartitionLimit } from "./shared/atomic_change_limits.ts";

/**
 * The first versions that support COORDINATOR_LOAD_IN_PROGRESS, TRANSACTION_ABORTABLE and implicit
 * partition adds.
 */
const LOADING_VERSION = 2;
const ABORTABLE_VERSION = 4;
const ADD_VERSION = 5;

function transactionSupportFor(version: number): TransactionSupport {
  if (version >= ADD_VERSION) return "add";
  return version >= ABORTABLE_VERSION ? "verifyAbortable" : "verify";
}

/**
 * Adds the offsets partition to the transaction, or verifies that it was added, before offsets are
 * written to it.
 */
async function verify(
  request: TxnOffsetCommitRequest,
  { services, version }: RequestContext,
): Promise<VerificationGuard | null> {
  const { groups, txnPartitions, leftovers, replicas, config } = services;
  const { groupId, producerId, producerEpoch, transactionalId } = request;
  const support = transactionSupportFor(version);
  const isSkipped = support !== "add" &&
    !config.boolean("transaction.partition.verification.enable");
  if (isSkipped) return null;
  if (groups.partitionOf(groupId) === undefined) throw new KafkaError("COORDINATOR_NOT_AVAILABLE");
  await groups.whenCreated();
  const producer = { producerId, producerEpoch, baseSequence: NO_SEQUENCE };
  const beginVerification = () => groups.beginVerification(groupId, producer, bumpsEpoch(support));
  const partition = groups.partitionOf(groupId)!;
  const replica = replicas.find(GROUP_METADATA_TOPIC, partition);
  if (replica !== undefined) {
    const writes = [{ partition: replica, batch: producer }];
    const [error] = (await leftovers.checkEpochs(transactionalId, writes, support)).values();
    if (error !== undefined) throw toClientError(new KafkaError(errorName(error)));
  }
  let guard: VerificationGuard | null = null;
  let code: number = ErrorCode.NONE;
  await verifyInRounds(support, services, async () => {
    guard = beginVerification();
    if (guard === null) return "final";
    const partitions = new Map([[GROUP_METADATA_TOPIC, new Set([partition])]]);
    const codes = await txnPartitions.addOrVerify(transactionalId, producer, partitions, support);
    code = codes(GROUP_METADATA_TOPIC, partition);
    if (code === ErrorCode.NONE && replica && leftovers.abortEarlier(replica, producer)) {
      code = ErrorCode.COORDINATOR_LOAD_IN_PROGRESS;
    }
    if (code === ErrorCode.CONCURRENT_TRANSACTIONS) return "busy";
    return code !== ErrorCode.NONE || [null, guard].includes(beginVerification())
      ? "final"
      : "outdated";
  });
  if (code !== ErrorCode.NONE) throw toClientError(new KafkaError(errorName(code)));
  return guard;
}

async function commit(
  request: TxnOffsetCommitRequest,
  context: RequestContext,
): Promise<TxnOffsetCommitResponse> {
  if (request.topics.length === 0) return {};
  try {
    if (request.groupId === "") throw new KafkaError("INVALID_GROUP_ID");
    const guard = await verify(request, context);
    return await context.services.groups.writeTransactional(
      request.groupId,
      request,
      guard,
      (shard) => shard.offsets.commitTransactional(originOf(context), request),
    );
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error;
    const isOldClient = context.version < LOADING_VERSION &&
      error.errorName === "COORDINATOR_LOAD_IN_PROGRESS";
    const code = isOldClient ? ErrorCode.COORDINATOR_NOT_AVAILABLE : error.code;
    return commitFailure(request, code);
  }
}

export const txnOffsetCommit = apiHandler({
  api: TxnOffsetCommit,
  async handle(original, context) {
    enforcePartitionLimit(original.topics, context);
    const { request, complete } = resolveTransactionalCommit(
      context.services.image,
      original,
      context.version,
    );
    return complete(await commit(request, context));
  },
  failed({ code }, request) {
    return commitFailure(request, code);
  },
});
