/**
 * API 68, ConsumerGroupHeartbeat: membership and assignment in the consumer group protocol
 * (KIP-848).
 */
import { checkConsumerGroupHeartbeat } from "../../coordinator/group/consumer/heartbeat_check.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { ConsumerGroupHeartbeat } from "../../protocol/messages/68_consumer_group_heartbeat.ts";
import { apiHandler } from "../dispatch/api_handler.ts";
import { originOf, topicAccessOf } from "./shared/request_origin.ts";

/** The coordinator changes a subscription without yielding, and stores it in one record. */
const SUBSCRIBED_TOPICS_MAX = 50_000;

export const consumerGroupHeartbeat = apiHandler({
  api: ConsumerGroupHeartbeat,
  handle(request, context) {
    const { groups } = context.services;
    if (!groups.isConsumerProtocolEnabled) throw new KafkaError("UNSUPPORTED_VERSION");
    checkConsumerGroupHeartbeat(request, context.version, groups.settings.consumerAssignors);
    if ((request.subscribedTopicNames?.length ?? 0) > SUBSCRIBED_TOPICS_MAX) {
      throw new KafkaError(
        "INVALID_REQUEST",
        `A member may subscribe to at most ${SUBSCRIBED_TOPICS_MAX} topics by name; use a regular expression.`,
      );
    }
    const { groupId } = request;
    const topicAccess = topicAccessOf(context);
    const origin = { ...originOf(context), topicAccess };
    const heartbeat = () =>
      groups.heartbeat(groupId, (shard) => shard.consumer.heartbeat(origin, request));
    if (topicAccess === undefined) return heartbeat();
    // The first command's records are replayed before the second runs, and both are appended together.
    return Promise.all([
      groups.heartbeat(groupId, (shard) => shard.consumer.patterns.restrict(request, topicAccess)),
      heartbeat(),
    ]).then(([, response]) => response);
  },
  failed({ code: errorCode, message: errorMessage }) {
    return { errorCode, errorMessage };
  },
});
