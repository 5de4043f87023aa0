/**
 * API 22, InitProducerId: assigns IDs and epochs to idempotent and transactional producers (KIP-98,
 * KIP-360, KIP-890, KIP-939).
 */
import { NO_TIMEOUT_MS } from "../../coordinator/transaction/transaction_metadata.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import {
  InitProducerId,
  type InitProducerIdRequest,
} from "../../protocol/messages/22_init_producer_id.ts";
import { NO_PRODUCER_EPOCH, NO_PRODUCER_ID } from "../../protocol/records/batch.ts";
import type { ProducerIdAndEpoch } from "../../coordinator/runtime/shard.ts";
import { apiHandler, type RequestContext } from "../dispatch/api_handler.ts";

/** The first version whose clients understand PRODUCER_FENCED. */
const PRODUCER_FENCED_VERSION = 4;

/**
 * Returns the producer's current ID and epoch, or null if it sent neither. Throws if it sent only
 * one.
 */
function expectedIdAndEpoch({ producerId, producerEpoch }: InitProducerIdRequest) {
  const hasId = producerId !== NO_PRODUCER_ID;
  const hasEpoch = producerEpoch !== NO_PRODUCER_EPOCH;
  if (hasId !== hasEpoch) throw new KafkaError("INVALID_REQUEST");
  return hasId ? { producerId, producerEpoch } : null;
}

async function initialize(
  request: InitProducerIdRequest,
  { services }: RequestContext,
): Promise<ProducerIdAndEpoch> {
  const expected = expectedIdAndEpoch(request);
  const { transactionalId, transactionTimeoutMs, enable2Pc, keepPreparedTxn } = request;
  if (transactionalId === null) {
    return { producerId: await services.producerIds.generate(), producerEpoch: 0 };
  }
  if (transactionalId === "") throw new KafkaError("INVALID_REQUEST");
  const { transactions } = services;
  const { settings } = transactions;
  if (enable2Pc && !settings.isTwoPhaseCommitEnabled) {
    throw new KafkaError("TRANSACTIONAL_ID_AUTHORIZATION_FAILED");
  }
  // Kafka 4.4 does not keep prepared transactions either.
  if (keepPreparedTxn) throw new KafkaError("UNSUPPORTED_VERSION");
  const isValidTimeout = transactionTimeoutMs > 0 && transactionTimeoutMs <= settings.maxTimeoutMs;
  if (!enable2Pc && !isValidTimeout) throw new KafkaError("INVALID_TRANSACTION_TIMEOUT");
  const timeoutMs = enable2Pc ? NO_TIMEOUT_MS : transactionTimeoutMs;
  return await transactions.initProducer(transactionalId, { timeoutMs, expected });
}

export const initProducerId = apiHandler({
  api: InitProducerId,
  async handle(request, context) {
    const { producerId, producerEpoch } = await initialize(request, context);
    return { errorCode: ErrorCode.NONE, producerId, producerEpoch };
  },
  failed({ code }, _, { version }) {
    const isOldClient = version < PRODUCER_FENCED_VERSION && code === ErrorCode.PRODUCER_FENCED;
    return {
      errorCode: isOldClient ? ErrorCode.INVALID_PRODUCER_EPOCH : code,
      producerId: NO_PRODUCER_ID,
      producerEpoch: NO_PRODUCER_EPOCH,
    };
  },
});
