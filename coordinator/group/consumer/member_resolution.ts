/**
 * Resolves the sender of a heartbeat: a new member, an existing one, or a static member's
 * replacement.
 */
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type { ConsumerGroupHeartbeatRequest } from "../../../protocol/messages/68_consumer_group_heartbeat.ts";
import { NO_TARGET, ownsOnly } from "../modern/assignment.ts";
import type { ConsumerGroup } from "./consumer_group.ts";
import { requireReleased, requireStaticMember } from "../modern/static_members.ts";
import { type ConsumerMember, newMember } from "./member.ts";
import { MemberEpoch } from "../modern/modern_group.ts";
import { assignmentRecord, memberRecord, targetRecord } from "./records.ts";
import { fencedMemberEpoch, isValidMemberEpoch } from "../modern/epochs.ts";
import { memberTombstones } from "../modern/records.ts";

/** Resolves the sender of a heartbeat with epoch 0. Throws UNRELEASED_INSTANCE_ID. */
export function joiningMember(
  group: ConsumerGroup,
  memberId: string,
  { instanceId }: ConsumerGroupHeartbeatRequest,
  records: GroupRecord[],
): ConsumerMember {
  const existing = instanceId === null ? undefined : group.staticMember(instanceId);
  if (existing === undefined) return group.members.get(memberId) ?? newMember(memberId);
  if (existing.classic === null) requireReleased(existing, instanceId!, memberId);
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
    ...memberTombstones(group, existing.memberId),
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
  const ownsOnlyAssigned = () => ownsOnly(request.topicPartitions, member.assigned);
  if (isValidMemberEpoch(member, request.memberEpoch, ownsOnlyAssigned)) return member;
  throw fencedMemberEpoch(group.kind, member, request.memberEpoch);
}
