/**
 * API 26, EndTxn (KIP-98): commits or aborts a transaction. From version 5 on, the producer
 * continues with the epoch in the response (KIP-890).
 */
import { EPOCH_BUMP_VERSION } from "../../coordinator/transaction/transaction_metadata.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { EndTxn } from "../../protocol/messages/26_end_txn.ts";
import { NO_PRODUCER_EPOCH, NO_PRODUCER_ID } from "../../protocol/records/batch.ts";
import { apiHandler } from "../dispatch/api_handler.ts";

/** The first version whose clients understand PRODUCER_FENCED. */
const PRODUCER_FENCED_VERSION = 2;
/** The first version whose clients use transaction version 2. */
const CLIENT_EPOCH_BUMP_VERSION = 5;

export const endTxn = apiHandler({
  api: EndTxn,
  async handle(request, { services, version }) {
    const { transactionalId } = request;
    if (transactionalId === "") throw new KafkaError("INVALID_REQUEST");
    const clientVersion = version >= CLIENT_EPOCH_BUMP_VERSION ? EPOCH_BUMP_VERSION : 0;
    const { producerId, producerEpoch } = await services.transactions.endTransaction(
      transactionalId,
      { ...request, clientVersion },
    );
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
