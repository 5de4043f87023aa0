/**
 * Before a transaction first writes to a partition, the coordinator must confirm that the partition
 * is part of it. Otherwise no marker would ever be written, and the transaction would hang
 * (KIP-890).
 */
import {
  partitionsByTopic,
  type TopicPartitions,
} from "../../coordinator/transaction/transaction_metadata.ts";
import { codeOf, ErrorCode, type ErrorName, errorName, KafkaError } from "../../protocol/errors.ts";
import type { ProduceRequest } from "../../protocol/messages/00_produce.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import type { VerificationGuard } from "../../storage/producer/transaction_verification.ts";
import type { RequestContext } from "../dispatch/api_handler.ts";
import { inSteps } from "../dispatch/incremental.ts";
import { forEachInSteps } from "../../lib/async/steps.ts";
import {
  bumpsEpoch,
  type TransactionSupport,
} from "../transactions/add_partitions_to_txn_manager.ts";
import { verifyInRounds } from "../transactions/verification_rounds.ts";
import type { PartitionRecords, Verification, Verifications } from "./partition_records.ts";
import { mayCollide } from "../../cluster/replicas/mirror_guards.ts";

/**
 * The first Produce versions that support TRANSACTION_ABORTABLE, and adding partitions implicitly.
 */
const ABORTABLE_VERSION = 11;
const ADD_VERSION = 12;

export const NOTHING_VERIFIED: Verifications = new Map();

function transactionSupportFor(version: number): TransactionSupport {
  if (version >= ADD_VERSION) return "add";
  return version >= ABORTABLE_VERSION ? "verifyAbortable" : "verify";
}

function isSkipped(support: TransactionSupport, { services: { config } }: RequestContext): boolean {
  return support !== "add" && !config.boolean("transaction.partition.verification.enable");
}

/** Whether the coordinator must be contacted before these records can be appended. */
export function needsVerification(
  requested: readonly PartitionRecords[],
  context: RequestContext,
): boolean {
  const { replicas, leftovers } = context.services;
  if (!requested.some(({ isTransactional }) => isTransactional)) return false;
  const support = transactionSupportFor(context.version);
  if (isSkipped(support, context)) return false;
  return requested.some(({ topic, index, records, isTransactional }) => {
    if (!isTransactional) return false;
    const batch = new BatchView(records);
    const partition = replicas.find(topic!, index);
    if (partition === undefined) return false;
    return !partition.log.producerState.hasOpenTransaction(batch.producerId, batch.producerEpoch) ||
      leftovers.mayReuseEpoch({ partition, batch });
  });
}

/**
 * Verifies with the coordinator the partitions in which the transaction is not known to be open.
 */
export async function verifyTransactions(
  requested: readonly PartitionRecords[],
  { transactionalId }: ProduceRequest,
  context: RequestContext,
): Promise<Verifications> {
  const support = transactionSupportFor(context.version);
  const { services } = context;
  const { replicas, leftovers } = services;
  if (requested.some(({ topic, index }) => replicas.isPending(topic!, index))) {
    // The loop below does not yield, so it must not create the logs.
    await inSteps(
      context,
      forEachInSteps(requested, (each) => replicas.find(each.topic!, each.index)),
    );
  }
  const verified = await rejectReusedEpochs(requested, transactionalId!, support, context);
  const remaining = requested.filter((each) => !verified.has(each));
  await verifyInRounds(support, services, async () => {
    const pending = new Map<PartitionRecords, VerificationGuard>();
    for (const each of remaining) {
      const started = startVerification(each, support, context);
      if (started === null) continue;
      if ("guard" in started && started.guard !== null) pending.set(each, started.guard);
      else verified.set(each, started);
    }
    if (pending.size === 0) return "final";
    const [first] = pending.keys();
    const partitions: TopicPartitions = partitionsByTopic(
      Array.from(pending.keys(), ({ topic, index }) => ({ topic: topic!, partition: index })),
    );
    const { producerId, producerEpoch } = new BatchView(first.records);
    const producer = { producerId, producerEpoch };
    const { txnPartitions } = services;
    const codes = await txnPartitions.addOrVerify(transactionalId!, producer, partitions, support);
    let isOutdated = false;
    for (const [each, guard] of pending) {
      let code = codes(each.topic!, each.index);
      const partition = replicas.find(each.topic!, each.index);
      if (code === ErrorCode.NONE && partition && leftovers.abortEarlier(partition, producer)) {
        code = ErrorCode.CONCURRENT_TRANSACTIONS;
      }
      verified.set(each, code === ErrorCode.NONE ? { guard } : toRejection(code, support));
      isOutdated ||= code === ErrorCode.NONE &&
        !isGuardValid(guard, startVerification(each, support, context));
    }
    if (codes(first.topic!, first.index) === ErrorCode.CONCURRENT_TRANSACTIONS) return "busy";
    return isOutdated ? "outdated" : "final";
  });
  return verified;
}

async function rejectReusedEpochs(
  requested: readonly PartitionRecords[],
  transactionalId: string,
  support: TransactionSupport,
  { services: { replicas, leftovers } }: RequestContext,
): Promise<Map<PartitionRecords, Verification>> {
  const writes = requested.flatMap((each) => {
    const partition = each.isTransactional && replicas.find(each.topic!, each.index);
    if (!partition) return [];
    const batch = new BatchView(each.records);
    // In a mirror topic, the state may be that of another cluster's producer with the same ID.
    return partition.mirror !== null && mayCollide(batch.producerId)
      ? []
      : { each, partition, batch };
  });
  const errors = await leftovers.checkEpochs(transactionalId, writes, support);
  return new Map(Array.from(errors, ([{ each }, code]) => [each, toRejection(code, support)]));
}

/** A guard is valid unless the partition now returns a different one. */
function isGuardValid(guard: VerificationGuard, current: Verification | null): boolean {
  return current === null || !("guard" in current) || current.guard === null ||
    current.guard === guard;
}

/** Returns null if these records need no verification. */
function startVerification(
  { topic, index, records, isTransactional }: PartitionRecords,
  support: TransactionSupport,
  { services: { replicas } }: RequestContext,
): Verification | null {
  if (!isTransactional) return null;
  try {
    const partition = replicas.require(topic!, index);
    // A failed verification is retried on the same broker, so an isolated leader must redirect first.
    partition.requireNotIsolated();
    return { guard: partition.beginVerification(new BatchView(records), bumpsEpoch(support)) };
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error;
    // Only the message says why a mirror topic rejects the producer.
    const message = error.errorName === "POLICY_VIOLATION" ? error.detail : null;
    return { rejection: codeOf(error), message };
  }
}

/** Producers do not expect these errors, so they are converted to a retriable one. */
const RETRIABLE: ReadonlySet<ErrorName> = new Set([
  "NETWORK_EXCEPTION",
  "COORDINATOR_LOAD_IN_PROGRESS",
  "COORDINATOR_NOT_AVAILABLE",
  "NOT_COORDINATOR",
]);

function toRejection(code: number, support: TransactionSupport): Verification {
  const name = errorName(code);
  if (name === "INVALID_TXN_STATE") {
    return { rejection: code, message: "Partition was not added to the transaction" };
  }
  const isRetriable = RETRIABLE.has(name) ||
    (name === "CONCURRENT_TRANSACTIONS" && !bumpsEpoch(support));
  if (!isRetriable) return { rejection: code, message: null };
  return {
    rejection: ErrorCode.NOT_ENOUGH_REPLICAS,
    message: "Unable to verify the partition has been added to the transaction. " +
      `Underlying error: ${name}`,
  };
}
