/** Builds the records that have the same layout for consumer, share and streams groups. */
import { type GroupRecord, groupRecords } from "../../../protocol/group_records/mod.ts";
import type { ModernGroupKind } from "../group.ts";

const PREFIXES = { consumer: "Consumer", share: "Share", streams: "Streams" } as const;

interface GroupIdentity {
  readonly kind: ModernGroupKind;
  readonly groupId: string;
}

type MemberRecordType = "CurrentMemberAssignment" | "TargetAssignmentMember" | "MemberMetadata";

function memberTombstone(
  { kind, groupId }: GroupIdentity,
  type: MemberRecordType,
  memberId: string,
): GroupRecord {
  return groupRecords.tombstone(`${PREFIXES[kind]}Group${type}`, { groupId, memberId });
}

export function targetMetadataRecord(
  { kind, groupId }: GroupIdentity,
  assignmentEpoch: number,
  assignmentTimestamp: number,
): GroupRecord {
  return groupRecords.record(`${PREFIXES[kind]}GroupTargetAssignmentMetadata`, { groupId }, {
    assignmentEpoch,
    assignmentTimestamp,
  });
}

/**
 * Returns the tombstones that delete a member. Replay requires this order: the assignment is
 * removed before the member.
 */
export function memberTombstones(group: GroupIdentity, memberId: string): GroupRecord[] {
  return [
    memberTombstone(group, "CurrentMemberAssignment", memberId),
    memberTombstone(group, "TargetAssignmentMember", memberId),
    memberTombstone(group, "MemberMetadata", memberId),
  ];
}

/**
 * Returns the tombstones that delete a group, in the order that Kafka replays them. `specific` are
 * the tombstones of the record types that only this group type has.
 */
export function groupTombstones(
  group: GroupIdentity,
  memberIds: readonly string[],
  specific: readonly GroupRecord[],
): GroupRecord[] {
  const { kind, groupId } = group;
  const ofMembers = (type: MemberRecordType) =>
    memberIds.map((memberId) => memberTombstone(group, type, memberId));
  return [
    ...ofMembers("CurrentMemberAssignment"),
    ...ofMembers("TargetAssignmentMember"),
    groupRecords.tombstone(`${PREFIXES[kind]}GroupTargetAssignmentMetadata`, { groupId }),
    ...ofMembers("MemberMetadata"),
    ...specific,
    groupRecords.tombstone(`${PREFIXES[kind]}GroupMetadata`, { groupId }),
  ];
}
