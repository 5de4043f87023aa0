/**
 * API 24, AddPartitionsToTxn (KIP-98): partitions become part of a producer's transaction. From version
 * 4 on brokers ask, for several transactions at once, or only whether they are (KIP-890).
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
import { askInSteps } from "../dispatch/incremental.ts";
import { requireBounded } from "./shared/atomic_change_limits.ts";

/** From it on one request is about several transactions. */
const BATCH_VERSION = 4;
/** From it on clients know PRODUCER_FENCED. */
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

/** One result for every partition that is named, as often as it is. */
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

/** One result for each partition. */
function resultsOnce(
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

/** Why a partition cannot be in a transaction. Clients have nothing to write to internal topics. */
function refusalOf(topic: string, index: number, { services, version }: RequestContext): number {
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
  const refused = (topic: string, index: number) => refusalOf(topic, index, context);
  const isWhole = Array.from(partitions).every(([topic, indexes]) =>
    [...indexes].every((index) => refused(topic, index) === ErrorCode.NONE)
  );
  if (!isWhole) {
    return resultsOnce(
      partitions,
      (topic, index) => refused(topic, index) || ErrorCode.OPERATION_NOT_ATTEMPTED,
    );
  }
  try {
    if (transactionalId === "") throw new KafkaError("INVALID_REQUEST");
    if (verifyOnly) {
      const known = await transactions.verifyPartitions(transactionalId, transaction);
      return resultsOnce(
        partitions,
        (topic, index) =>
          known.get(topic)?.has(index) ? ErrorCode.NONE : ErrorCode.TRANSACTION_ABORTABLE,
      );
    }
    const clientVersion = version >= BATCH_VERSION ? EPOCH_BUMP_VERSION : 0;
    await transactions.addPartitions(transactionalId, transaction, partitions, clientVersion);
    return results(transaction.topics, () => ErrorCode.NONE);
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error;
    const isOld = version < PRODUCER_FENCED_VERSION && error.errorName === "PRODUCER_FENCED";
    const code = isOld ? ErrorCode.INVALID_PRODUCER_EPOCH : codeOf(error);
    return verifyOnly
      ? resultsOnce(partitions, () => code)
      : results(transaction.topics, () => code);
  }
}

export const addPartitionsToTxn = apiHandler({
  api: AddPartitionsToTxn,
  async handle(request, context) {
    const transactions = transactionsOf(request, context.version);
    requireBounded(transactions.flatMap(({ topics }) => topics), context);
    const handled = await askInSteps(context, transactions, async (transaction) => ({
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
