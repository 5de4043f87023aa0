/** Controller operation for AllocateProducerIds (67). */
import { KafkaError } from "../../protocol/errors.ts";
import { metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { requireBroker } from "./brokers.ts";
import type { ControllerContext, ControllerResult } from "./operation.ts";

/** Matches `ProducerIdsBlock.PRODUCER_ID_BLOCK_SIZE`. */
const PRODUCER_IDS_PER_BLOCK = 1000;

export interface ProducerIdBlock {
  readonly first: number;
  readonly length: number;
}

/** Allocates the next block of producer IDs to a broker. Throws STALE_BROKER_EPOCH. */
export function allocateProducerIds(
  brokerId: number,
  brokerEpoch: number,
  context: ControllerContext,
): ControllerResult<ProducerIdBlock> {
  requireBroker(brokerId, brokerEpoch, context);
  const first = context.image.nextProducerId;
  const nextProducerId = first + PRODUCER_IDS_PER_BLOCK;
  if (!Number.isSafeInteger(nextProducerId)) {
    throw new KafkaError(
      "UNKNOWN_SERVER_ERROR",
      "Exhausted all producerIds as the next block's end producerId has exceeded the 53-bit limit",
    );
  }
  const record = metadataRecord("ProducerIdsRecord", 0, { brokerId, brokerEpoch, nextProducerId });
  return { records: [record], response: { first, length: PRODUCER_IDS_PER_BLOCK } };
}
