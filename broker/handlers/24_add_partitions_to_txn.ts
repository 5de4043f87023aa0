/**
 * API 24, AddPartitionsToTxn (KIP-98): adds partitions to a producer's transaction. From version 4
 * on, brokers send it, batch several transactions, and may only verify that the partitions were
 * added (KIP-890).
 */
import { partitionOf } from "../../cluster/image/metadata_image.ts";
import {
  EPOCH_BUMP_VERSION,
  partitionsByTopic,
  type TopicPartitions,
} from "../../coordinator/transaction/transaction_metadata.ts";
import { isInternalTopic } from "../../storage/topic_partition.ts";
import { codeOf, ErrorCode, KafkaError } from "../../protocol/errors.ts";
import {
  AddPartitionsToTxn,
  type AddPartitionsToTxnRequest,
  type AddPartitionsToTxnResponse,
} from "../../protocol/messages/24_add_partitions_to_txn.ts";
import { apiHandler, type RequestContext } from "../dispatch/api_handler.ts";
import { mapAsyncInSteps } from "../dispatch/incremental.ts";
import { enforcePartitionLimit } from "./shared/atomic_change_limits.ts";

/** The first version that supports several transactions per request. */
const BATCH_VERSION = 4;
/** The first version whose clients understand PRODUCER_FENCED. */
const PRODUCER_FENCED_VERSION = 2;

type Transaction = AddPartitionsToTxnRequest["transactions"][number];
type TopicResults = NonNullable<AddPartitionsToTxnResponse["resultsByTopicV3AndBelow"]>;

function transactionsOf(
  request: AddPartitionsToTxnRequest,
  version: number,
): readonly Transaction[] {
  if (version >= BATCH_VERSION) return request.transactions;
  return [{
    transactionalId: request.v3AndBelowTransactionalId,
    producerId: request.v3AndBelowProducerId,
    producerEpoch: request.v3AndBelowProducerEpoch,
    verifyOnly: false,
    topics: request.v3AndBelowTopics,
  }];
}

/** Returns one result per requested partition, including duplicates. */
function results(
  topics: Transaction["topics"],
  codeFor: (topic: string, partition: number) => number,
): TopicResults {
  return topics.map(({ name, partitions }) => ({
    name,
    resultsByPartition: partitions.map((partitionIndex) => ({
      partitionIndex,
      partitionErrorCode: codeFor(name, partitionIndex),
    })),
  }));
}

/** Returns one result per distinct partition. */
function distinctResults(
  partitions: TopicPartitions,
  codeFor: (topic: string, partition: number) => number,
): TopicResults {
  const topics = Array.from(partitions, ([name, indexes]) => ({ name, partitions: [...indexes] }));
  return results(topics, codeFor);
}

function partitionsOf({ topics }: Transaction): TopicPartitions {
  return partitionsByTopic(
    topics.flatMap(({ name, partitions }) =>
      partitions.map((partition) => ({ topic: name, partition }))
    ),
  );
}

/**
 * Returns the error code if a partition cannot be added, or NONE. Clients must not write to
 * internal topics.
 */
function partitionError(
  topic: string,
  index: number,
  { services, version }: RequestContext,
): number {
  if (version < BATCH_VERSION && isInternalTopic(topic)) {
    return ErrorCode.TOPIC_AUTHORIZATION_FAILED;
  }
  return partitionOf(services.image, topic, index) === undefined
    ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    : ErrorCode.NONE;
}

async function handleOne(
  transaction: Transaction,
  context: RequestContext,
): Promise<TopicResults> {
  const { transactionalId, verifyOnly } = transaction;
  const { services: { transactions }, version } = context;
  const partitions = partitionsOf(transaction);
  const errorOf = (topic: string, index: number) => partitionError(topic, index, context);
  const areAllValid = Array.from(partitions).every(([topic, indexes]) =>
    [...indexes].every((index) => errorOf(topic, index) === ErrorCode.NONE)
  );
  if (!areAllValid) {
    return distinctResults(
      partitions,
      (topic, index) => errorOf(topic, index) || ErrorCode.OPERATION_NOT_ATTEMPTED,
    );
  }
  try {
    if (transactionalId === "") throw new KafkaError("INVALID_REQUEST");
    if (verifyOnly) {
      const added = await transactions.verifyPartitions(transactionalId, transaction);
      return distinctResults(
        partitions,
        (topic, index) =>
          added.get(topic)?.has(index) ? ErrorCode.NONE : ErrorCode.TRANSACTION_ABORTABLE,
      );
    }
    const clientVersion = version >= BATCH_VERSION ? EPOCH_BUMP_VERSION : 0;
    await transactions.addPartitions(transactionalId, transaction, partitions, clientVersion);
    return results(transaction.topics, () => ErrorCode.NONE);
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error;
    const isOldClient = version < PRODUCER_FENCED_VERSION && error.errorName === "PRODUCER_FENCED";
    const code = isOldClient ? ErrorCode.INVALID_PRODUCER_EPOCH : codeOf(error);
    return verifyOnly
      ? distinctResults(partitions, () => code)
      : results(transaction.topics, () => code);
  }
}

export const addPartitionsToTxn = apiHandler({
  api: AddPartitionsToTxn,
  async handle(request, context) {
    const transactions = transactionsOf(request, context.version);
    enforcePartitionLimit(transactions.flatMap(({ topics }) => topics), context);
    const handled = await mapAsyncInSteps(context, transactions, async (transaction) => ({
      transactionalId: transaction.transactionalId,
      topicResults: await handleOne(transaction, context),
    }));
    return context.version < BATCH_VERSION
      ? { resultsByTopicV3AndBelow: handled[0].topicResults }
      : { resultsByTransaction: handled };
  },
  failed({ code }, request, { version }) {
    if (version >= BATCH_VERSION) return { errorCode: code };
    const [transaction] = transactionsOf(request, version);
    return { resultsByTopicV3AndBelow: results(transaction.topics, () => code) };
  },
});
