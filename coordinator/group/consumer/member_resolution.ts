/**
 * Resolves the sender of a heartbeat: a new member, an existing one, or a static member's
 * replacement.
 */
import { KafkaError } from "../../../protocol/errors.ts";
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type { ConsumerGroupHeartbeatRequest } from "../../../protocol/messages/68_consumer_group_heartbeat.ts";
import { NO_TARGET, ownsOnly } from "./assignment.ts";
import type { ConsumerGroup } from "./consumer_group.ts";
import { requireStaticMember } from "./fencing.ts";
import { type ConsumerMember, MemberEpoch, newMember } from "./member.ts";
import { assignmentRecord, memberRecord, memberTombstones, targetRecord } from "./records.ts";

/** Throws GROUP_MAX_SIZE_REACHED if adding the member would exceed `sizeMax`. */
export function requireCapacity(group: ConsumerGroup, memberId: string, sizeMax: number): void {
  if (group.memberCount < sizeMax || group.hasMember(memberId)) return;
  throw new KafkaError(
    "GROUP_MAX_SIZE_REACHED",
    `The consumer group has reached its maximum capacity of ${sizeMax} members.`,
  );
}

/** Resolves the sender of a heartbeat with epoch 0. Throws UNRELEASED_INSTANCE_ID. */
export function joiningMember(
  group: ConsumerGroup,
  memberId: string,
  { instanceId }: ConsumerGroupHeartbeatRequest,
  records: GroupRecord[],
): ConsumerMember {
  const existing = instanceId === null ? undefined : group.staticMember(instanceId);
  if (existing === undefined) return group.members.get(memberId) ?? newMember(memberId);
  if (existing.classic === null && existing.memberEpoch !== MemberEpoch.LEAVE_STATIC) {
    throw new KafkaError(
      "UNRELEASED_INSTANCE_ID",
      `Static member ${memberId} with instance id ${instanceId} cannot join the group ` +
        `because the instance id is owned by ${existing.memberId} member.`,
    );
  }
  return replaceStaticMember(group, existing, memberId, records);
}

/** Replaces a static member with a new one that inherits its metadata and assignments. */
export function replaceStaticMember(
  group: ConsumerGroup,
  existing: ConsumerMember,
  memberId: string,
  records: GroupRecord[],
): ConsumerMember {
  const { groupId } = group;
  const member = { ...existing, memberId, memberEpoch: MemberEpoch.JOIN, previousMemberEpoch: 0 };
  records.push(
    ...memberTombstones(groupId, existing.memberId),
    memberRecord(groupId, member),
    targetRecord(groupId, memberId, group.targetOf(existing.memberId) ?? NO_TARGET),
    assignmentRecord(groupId, member),
  );
  return member;
}

/**
 * Resolves the sender of a heartbeat with a positive epoch. Throws UNKNOWN_MEMBER_ID,
 * FENCED_INSTANCE_ID or FENCED_MEMBER_EPOCH.
 */
export function existingMember(
  group: ConsumerGroup,
  memberId: string,
  request: ConsumerGroupHeartbeatRequest,
): ConsumerMember {
  const { instanceId } = request;
  const member = instanceId === null
    ? group.requireMember(memberId)
    : requireStaticMember(group, instanceId, memberId);
  requireEpoch(member, request);
  return member;
}

/**
 * A member that sends its previous epoch may have missed a response. That is accepted if it owns a
 * subset of its assignment.
 */
function requireEpoch(
  { memberEpoch, previousMemberEpoch, assigned }: ConsumerMember,
  { memberEpoch: receivedEpoch, topicPartitions }: ConsumerGroupHeartbeatRequest,
): void {
  if (receivedEpoch === memberEpoch) return;
  const responseLost = receivedEpoch < memberEpoch && receivedEpoch === previousMemberEpoch &&
    ownsOnly(topicPartitions, assigned);
  if (responseLost) return;
  const relation = receivedEpoch > memberEpoch ? "greater" : "smaller";
  throw new KafkaError(
    "FENCED_MEMBER_EPOCH",
    `The consumer group member has a ${relation} member epoch (${receivedEpoch}) than the one ` +
      `known by the group coordinator (${memberEpoch}). The member must abandon all its ` +
      "partitions and rejoin.",
  );
}
