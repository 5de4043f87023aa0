/** Stateless validation of ConsumerGroupHeartbeat requests. */
import { KafkaError } from "../../../protocol/errors.ts";
import type { ConsumerGroupHeartbeatRequest } from "../../../protocol/messages/68_consumer_group_heartbeat.ts";
import { MemberEpoch } from "../modern/modern_group.ts";

/** From this version on, clients generate their own member IDs (KIP-1082). */
const CLIENT_MEMBER_ID_VERSION = 1;

/**
 * Throws INVALID_REQUEST, or UNSUPPORTED_ASSIGNOR if the requested assignor is not in `assignors`
 * (`group.consumer.assignors`).
 */
export function checkConsumerGroupHeartbeat(
  request: ConsumerGroupHeartbeatRequest,
  version: number,
  assignors: readonly string[],
): void {
  const { memberEpoch, serverAssignor } = request;
  const needsMemberId = version >= CLIENT_MEMBER_ID_VERSION || memberEpoch > 0 ||
    memberEpoch === MemberEpoch.LEAVE;
  if (needsMemberId) requireNonBlank("MemberId", request.memberId);
  requireNonBlank("GroupId", request.groupId);
  requireNonBlank("InstanceId", request.instanceId);
  requireNonBlank("RackId", request.rackId);
  if (memberEpoch === MemberEpoch.JOIN) checkJoin(request);
  else if (memberEpoch === MemberEpoch.LEAVE_STATIC) {
    if (request.instanceId === null) {
      throw invalid("InstanceId can't be null.");
    }
  } else if (memberEpoch < MemberEpoch.LEAVE_STATIC) {
    throw invalid(`MemberEpoch is ${memberEpoch}, but must be greater than or equal to -2.`);
  }
  if (serverAssignor !== null && !assignors.includes(serverAssignor)) {
    throw new KafkaError(
      "UNSUPPORTED_ASSIGNOR",
      `ServerAssignor ${serverAssignor} is not supported. Supported assignors: ` +
        `${assignors.join(", ")}.`,
    );
  }
}

/** A joining member must send a full request and own no partitions. */
function checkJoin(request: ConsumerGroupHeartbeatRequest): void {
  const { rebalanceTimeoutMs, topicPartitions } = request;
  if (rebalanceTimeoutMs === -1) {
    throw invalid("RebalanceTimeoutMs must be provided in first request.");
  }
  if (topicPartitions === null || topicPartitions.length > 0) {
    throw invalid("TopicPartitions must be empty when (re-)joining.");
  }
  if (request.subscribedTopicNames === null && request.subscribedTopicRegex === null) {
    throw invalid(
      "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.",
    );
  }
}

/** Accepts null, but rejects a string of only spaces and control characters. */
function requireNonBlank(name: string, value: string | null): void {
  if (value !== null && /^[\0-\x20]*$/.test(value)) throw invalid(`${name} can't be empty.`);
}

function invalid(message: string): KafkaError {
  return new KafkaError("INVALID_REQUEST", message);
}
