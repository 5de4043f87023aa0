/** A member of a consumer group (KIP-848): its metadata and its reconciliation state. */
import { bytesEqual } from "../../../lib/bytes.ts";
import type { GroupRecordOf } from "../../../protocol/group_records/mod.ts";
import {
  type Assignment,
  assignmentFromRecord,
  NO_ASSIGNMENT,
  sameAssignment,
} from "../modern/assignment.ts";
import { MemberEpoch, type ModernMember } from "../modern/modern_group.ts";
import { sameNames } from "../modern/subscriptions.ts";

/** A member's progress toward its target assignment. */
export const MemberState = {
  /** The member has its full target assignment. */
  STABLE: 0,
  /** The member must revoke partitions before it advances to the next epoch. */
  UNREVOKED_PARTITIONS: 1,
  /** The member is waiting for other members to revoke partitions. */
  UNRELEASED_PARTITIONS: 2,
  /** A state written by a newer Kafka version. */
  UNKNOWN: 127,
} as const;
export type MemberState = typeof MemberState[keyof typeof MemberState];

type MetadataValue = NonNullable<GroupRecordOf<"ConsumerGroupMemberMetadata">["value"]>;
type AssignmentValue = NonNullable<
  GroupRecordOf<"ConsumerGroupCurrentMemberAssignment">["value"]
>;

/** The metadata of a consumer group member that uses the classic protocol. */
export type ClassicMemberMetadata = NonNullable<MetadataValue["classicMemberMetadata"]>;

export interface ConsumerMember extends ModernMember {
  readonly instanceId: string | null;
  readonly rackId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  /** -1 until the member provides it. */
  readonly rebalanceTimeoutMs: number;
  readonly subscribedTopicNames: ReadonlySet<string>;
  /** Empty if the member has no pattern subscription. */
  readonly subscribedTopicRegex: string;
  /** The requested assignor, or null for no preference. */
  readonly serverAssignor: string | null;
  /** Null if the member uses the consumer protocol. */
  readonly classic: ClassicMemberMetadata | null;
  readonly state: MemberState;
  readonly assigned: Assignment;
  /** Partitions that the member must revoke and has not yet acknowledged. */
  readonly pendingRevocation: Assignment;
}

export function newMember(memberId: string): ConsumerMember {
  return {
    memberId,
    instanceId: null,
    rackId: null,
    clientId: "",
    clientHost: "",
    rebalanceTimeoutMs: -1,
    subscribedTopicNames: new Set(),
    subscribedTopicRegex: "",
    serverAssignor: null,
    classic: null,
    memberEpoch: 0,
    previousMemberEpoch: -1,
    state: MemberState.STABLE,
    assigned: NO_ASSIGNMENT,
    pendingRevocation: NO_ASSIGNMENT,
  };
}

/** Applies a ConsumerGroupMemberMetadata record to a member. */
export function withMetadata(member: ConsumerMember, value: MetadataValue): ConsumerMember {
  return {
    ...member,
    instanceId: value.instanceId,
    rackId: value.rackId,
    clientId: value.clientId,
    clientHost: value.clientHost,
    rebalanceTimeoutMs: value.rebalanceTimeoutMs,
    subscribedTopicNames: new Set(value.subscribedTopicNames),
    subscribedTopicRegex: value.subscribedTopicRegex ?? "",
    serverAssignor: value.serverAssignor,
    classic: value.classicMemberMetadata,
  };
}

const KNOWN_STATES: ReadonlySet<number> = new Set(Object.values(MemberState));

/** Applies a ConsumerGroupCurrentMemberAssignment record to a member. */
export function withAssignment(member: ConsumerMember, value: AssignmentValue): ConsumerMember {
  const { memberEpoch } = value;
  return {
    ...member,
    memberEpoch,
    previousMemberEpoch: value.previousMemberEpoch,
    state: KNOWN_STATES.has(value.state) ? value.state as MemberState : MemberState.UNKNOWN,
    assigned: assignmentFromRecord(value.assignedPartitions, memberEpoch),
    pendingRevocation: assignmentFromRecord(value.partitionsPendingRevocation, memberEpoch),
  };
}

/** Applies an assignment tombstone. The member then owns nothing and can be removed. */
export function withoutAssignment(member: ConsumerMember): ConsumerMember {
  return {
    ...member,
    memberEpoch: MemberEpoch.LEAVE,
    previousMemberEpoch: MemberEpoch.LEAVE,
    assigned: NO_ASSIGNMENT,
    pendingRevocation: NO_ASSIGNMENT,
  };
}

export function isReconciledTo(member: ConsumerMember, epoch: number): boolean {
  return member.state === MemberState.STABLE && member.memberEpoch === epoch;
}

function sameClassic(a: ClassicMemberMetadata | null, b: ClassicMemberMetadata | null): boolean {
  if (a === b) return true;
  if (a === null || b === null) return false;
  const protocols = b.supportedProtocols;
  return a.sessionTimeoutMs === b.sessionTimeoutMs &&
    a.supportedProtocols.length === protocols.length &&
    a.supportedProtocols.every(({ name, metadata }, i) =>
      name === protocols[i].name && bytesEqual(metadata, protocols[i].metadata)
    );
}

/** Whether both would produce the same ConsumerGroupMemberMetadata record. */
export function sameMetadata(a: ConsumerMember, b: ConsumerMember): boolean {
  return a.memberId === b.memberId && a.instanceId === b.instanceId && a.rackId === b.rackId &&
    a.clientId === b.clientId && a.clientHost === b.clientHost &&
    a.rebalanceTimeoutMs === b.rebalanceTimeoutMs &&
    a.subscribedTopicRegex === b.subscribedTopicRegex &&
    a.serverAssignor === b.serverAssignor &&
    sameNames(a.subscribedTopicNames, b.subscribedTopicNames) && sameClassic(a.classic, b.classic);
}

/** Whether both have the same epochs, state and current assignment. */
export function sameAssignmentState(a: ConsumerMember, b: ConsumerMember): boolean {
  return a.memberEpoch === b.memberEpoch && a.previousMemberEpoch === b.previousMemberEpoch &&
    a.state === b.state && sameAssignment(a.assigned, b.assigned) &&
    sameAssignment(a.pendingRevocation, b.pendingRevocation);
}
