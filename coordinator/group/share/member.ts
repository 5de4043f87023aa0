/** A member of a share group (KIP-932), and its records. */
import {
  type GroupRecord,
  type GroupRecordOf,
  groupRecords,
} from "../../../protocol/group_records/mod.ts";
import { listPartitions, NO_TARGET, type Target, targetFromRecord } from "../modern/assignment.ts";
import { MemberEpoch, type ModernMember } from "../modern/modern_group.ts";

/** Share group members never revoke partitions, so this is their only state. */
const STABLE = 0;

/** The length of a UUID with hyphens. */
const MEMBER_ID_LENGTH_MAX = 36;

export function isValidMemberId(memberId: string): boolean {
  return memberId !== "" && memberId.length <= MEMBER_ID_LENGTH_MAX;
}

export interface ShareMember extends ModernMember {
  readonly rackId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  readonly subscribedTopicNames: ReadonlySet<string>;
  readonly assigned: Target;
}

export function newMember(memberId: string): ShareMember {
  return {
    memberId,
    memberEpoch: MemberEpoch.JOIN,
    previousMemberEpoch: -1,
    rackId: null,
    clientId: "",
    clientHost: "",
    subscribedTopicNames: new Set(),
    assigned: NO_TARGET,
  };
}

export function memberRecord(groupId: string, member: ShareMember): GroupRecord {
  const { memberId, rackId, clientId, clientHost } = member;
  return groupRecords.record("ShareGroupMemberMetadata", { groupId, memberId }, {
    rackId,
    clientId,
    clientHost,
    subscribedTopicNames: [...member.subscribedTopicNames].sort(),
  });
}

export function assignmentRecord(groupId: string, member: ShareMember): GroupRecord {
  const { memberId, memberEpoch, previousMemberEpoch } = member;
  return groupRecords.record("ShareGroupCurrentMemberAssignment", { groupId, memberId }, {
    memberEpoch,
    previousMemberEpoch,
    state: STABLE,
    assignedPartitions: listPartitions(member.assigned),
  });
}

export function withMetadata(
  member: ShareMember,
  value: NonNullable<GroupRecordOf<"ShareGroupMemberMetadata">["value"]>,
): ShareMember {
  const { rackId, clientId, clientHost } = value;
  const subscribedTopicNames = new Set(value.subscribedTopicNames);
  return { ...member, rackId, clientId, clientHost, subscribedTopicNames };
}

/** Applies a ShareGroupCurrentMemberAssignment record or its tombstone. */
export function withAssignment(
  member: ShareMember,
  value: GroupRecordOf<"ShareGroupCurrentMemberAssignment">["value"],
): ShareMember {
  return {
    ...member,
    memberEpoch: value?.memberEpoch ?? MemberEpoch.LEAVE,
    previousMemberEpoch: value?.previousMemberEpoch ?? MemberEpoch.LEAVE,
    assigned: value === null ? NO_TARGET : targetFromRecord(value.assignedPartitions),
  };
}
