/**
 * API 69, ConsumerGroupDescribe: describes groups that use the consumer protocol, and their members
 * (KIP-848).
 */
import { KafkaError } from "../../protocol/errors.ts";
import { ConsumerGroupDescribe } from "../../protocol/messages/69_consumer_group_describe.ts";
import { apiHandler } from "../dispatch/api_handler.ts";
import { describeEachGroup } from "./shared/described_groups.ts";

export const consumerGroupDescribe = apiHandler({
  api: ConsumerGroupDescribe,
  async handle(request, context) {
    const { groups } = context.services;
    if (!groups.isConsumerProtocolEnabled) throw new KafkaError("UNSUPPORTED_VERSION");
    const read = (id: string) => groups.read(id, ({ consumer }) => consumer.describe(id));
    return { groups: await describeEachGroup(request, context, read) };
  },
  failed({ code: errorCode, message: errorMessage }, { groupIds }) {
    return { groups: groupIds.map((groupId) => ({ groupId, errorCode, errorMessage })) };
  },
});
