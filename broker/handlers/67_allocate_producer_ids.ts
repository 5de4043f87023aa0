/**
 * API 67, AllocateProducerIds: the controller allocates a block of producer IDs to a broker
 * (KIP-730).
 */
import { allocateProducerIds as decide } from "../../cluster/controller/producer_ids.ts";
import { AllocateProducerIds } from "../../protocol/messages/67_allocate_producer_ids.ts";
import { apiHandler } from "../dispatch/api_handler.ts";

export const allocateProducerIds = apiHandler({
  api: AllocateProducerIds,
  async handle({ brokerId, brokerEpoch }, { services }) {
    const { first, length } = await services.controller.submit((context) =>
      decide(brokerId, brokerEpoch, context)
    );
    return { producerIdStart: first, producerIdLen: length };
  },
  failed: ({ code }) => ({ errorCode: code }),
});
