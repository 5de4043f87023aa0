/** Resolves the sender of a heartbeat: a new member, an existing one, or a static member's replacement. */
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type { StreamsGroupHeartbeatRequest as Request } from "../../../protocol/messages/88_streams_group_heartbeat.ts";
import { fencedMemberEpoch, isValidMemberEpoch } from "../modern/epochs.ts";
import { MemberEpoch } from "../modern/modern_group.ts";
import { memberTombstones, targetMetadataRecord } from "../modern/records.ts";
import { requireReleased, requireStaticMember } from "../modern/static_members.ts";
import { newMember, type StreamsMember } from "./member.ts";
import { assignmentRecord, memberRecord, TARGET_FORMAT } from "./records.ts";
import type { StreamsGroup } from "./streams_group.ts";
import { type OwnedTasks, ownsOnlyTasks } from "./tasks.ts";

/** A static member inherits the metadata and tasks of its predecessor. Throws UNRELEASED_INSTANCE_ID. */
export function joiningMember(
  group: StreamsGroup,
  { groupId, memberId, instanceId }: Request,
  records: GroupRecord[],
): StreamsMember {
  const replaced = group.staticMember(instanceId);
  if (replaced === undefined) return group.members.get(memberId) ?? newMember(memberId);
  requireReleased(replaced, instanceId!, memberId);
  const member = { ...replaced, memberId, memberEpoch: MemberEpoch.JOIN, previousMemberEpoch: 0 };
  records.push(
    ...memberTombstones(group, replaced.memberId),
    memberRecord(groupId, member),
    TARGET_FORMAT.record(groupId, memberId, group.targetFor(member)),
    assignmentRecord(groupId, member),
  );
  // Without this record, replay would take the copied target for part of an unfinished assignment.
  if (!group.hasNewerTargets) {
    records.push(targetMetadataRecord(group, group.assignmentEpoch, group.assignmentTimestamp));
  }
  return member;
}

/** Throws UNKNOWN_MEMBER_ID or FENCED_INSTANCE_ID. */
export function requireSender(
  group: StreamsGroup,
  { memberId, instanceId }: Request,
): StreamsMember {
  return instanceId === null
    ? group.requireMember(memberId)
    : requireStaticMember(group, instanceId, memberId);
}

/** Like `requireSender`, but also throws FENCED_MEMBER_EPOCH. */
export function existingMember(
  group: StreamsGroup,
  request: Request,
  owned: OwnedTasks | null,
): StreamsMember {
  const member = requireSender(group, request);
  const ownsOnlyAssigned = () =>
    ownsOnlyTasks(owned, member.assigned) && !request.warmupTasks?.length;
  if (isValidMemberEpoch(member, request.memberEpoch, ownsOnlyAssigned)) return member;
  throw fencedMemberEpoch("streams", member, request.memberEpoch);
}
