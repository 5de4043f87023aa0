/**
 * Before the first records of a transaction are written to partitions, its coordinator has to know
 * that they belong to it; else nobody would ever end what is written (KIP-890).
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
import {
  bumpsEpoch,
  type TransactionSupport,
} from "../transactions/add_partitions_to_txn_manager.ts";
import { verifyInRounds } from "../transactions/verification_rounds.ts";
import type { PartitionRecords, Verification, Verifications } from "./partition_records.ts";

/** From these versions on clients know more of transactions. */
const ABORTABLE_VERSION = 11;
const ADD_VERSION = 12;

export const NOTHING_VERIFIED: Verifications = new Map();

function supportOf(version: number): TransactionSupport {
  if (version >= ADD_VERSION) return "add";
  return version >= ABORTABLE_VERSION ? "verifyAbortable" : "verify";
}

function isSkipped(support: TransactionSupport, { services: { config } }: RequestContext): boolean {
  return support !== "add" && !config.boolean("transaction.partition.verification.enable");
}

/** Whether a coordinator has to be asked before these records can be appended. */
export function needsVerification(
  wanted: readonly PartitionRecords[],
  context: RequestContext,
): boolean {
  const { replicas } = context.services;
  if (!wanted.some(({ isTransactional }) => isTransactional)) return false;
  if (isSkipped(supportOf(context.version), context)) return false;
  return wanted.some(({ topic, index, records, isTransactional }) => {
    if (!isTransactional) return false;
    const { producerId, producerEpoch } = new BatchView(records);
    const partition = replicas.find(topic!, index);
    return partition?.log.producerState.hasOpenTransaction(producerId, producerEpoch) === false;
  });
}

/** Asks the coordinator about partitions in which the transaction is not known to be open. */
export async function verifyTransactions(
  wanted: readonly PartitionRecords[],
  { transactionalId }: ProduceRequest,
  context: RequestContext,
): Promise<Verifications> {
  const support = supportOf(context.version);
  const { services } = context;
  const verified = new Map<PartitionRecords, Verification>();
  await verifyInRounds(support, services, async () => {
    const asked = new Map<PartitionRecords, VerificationGuard>();
    for (const each of wanted) {
      const begun = begin(each, support, context);
      if (begun === null) continue;
      if ("guard" in begun && begun.guard !== null) asked.set(each, begun.guard);
      else verified.set(each, begun);
    }
    if (asked.size === 0) return "final";
    const [first] = asked.keys();
    const partitions: TopicPartitions = partitionsByTopic(
      Array.from(asked.keys(), ({ topic, index }) => ({ topic: topic!, partition: index })),
    );
    const { producerId, producerEpoch } = new BatchView(first.records);
    const producer = { producerId, producerEpoch };
    const { txnPartitions } = services;
    const codes = await txnPartitions.addOrVerify(transactionalId!, producer, partitions, support);
    let isOutdated = false;
    for (const [each, guard] of asked) {
      const code = codes(each.topic!, each.index);
      verified.set(each, code === ErrorCode.NONE ? { guard } : refusalOf(code, support));
      isOutdated ||= code === ErrorCode.NONE && !isGood(guard, begin(each, support, context));
    }
    if (codes(first.topic!, first.index) === ErrorCode.CONCURRENT_TRANSACTIONS) return "busy";
    return isOutdated ? "outdated" : "final";
  });
  return verified;
}

/** A guard is good as long as one gets the same. */
function isGood(guard: VerificationGuard, now: Verification | null): boolean {
  return now === null || !("guard" in now) || now.guard === null || now.guard === guard;
}

/** Null where there is nothing to be asked of these records. */
function begin(
  { topic, index, records, isTransactional }: PartitionRecords,
  support: TransactionSupport,
  { services: { replicas } }: RequestContext,
): Verification | null {
  if (!isTransactional) return null;
  try {
    const partition = replicas.require(topic!, index);
    // A failed verification is retried on the same broker, so an isolated leader must redirect first.
    partition.requireInTouch();
    return { guard: partition.beginVerification(new BatchView(records), bumpsEpoch(support)) };
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error;
    return { refusal: codeOf(error), message: null };
  }
}

/** Errors that clients of Produce do not know, but may get over by trying again. */
const RETRIABLE: ReadonlySet<ErrorName> = new Set([
  "NETWORK_EXCEPTION",
  "COORDINATOR_LOAD_IN_PROGRESS",
  "COORDINATOR_NOT_AVAILABLE",
  "NOT_COORDINATOR",
]);

function refusalOf(code: number, support: TransactionSupport): Verification {
  const name = errorName(code);
  if (name === "INVALID_TXN_STATE") {
    return { refusal: code, message: "Partition was not added to the transaction" };
  }
  const isRetriable = RETRIABLE.has(name) ||
    (name === "CONCURRENT_TRANSACTIONS" && !bumpsEpoch(support));
  if (!isRetriable) return { refusal: code, message: null };
  return {
    refusal: ErrorCode.NOT_ENOUGH_REPLICAS,
    message: "Unable to verify the partition has been added to the transaction. " +
      `Underlying error: ${name}`,
  };
}
