/** A member of a streams group: one stream thread of an application instance. */
import type { StreamsGroupMemberMetadataValue } from "../../../protocol/group_records/19_streams_group_member_metadata.ts";
import type { ModernMember } from "../modern/modern_group.ts";
import { NO_TASKS, sameTasks, type Tasks } from "./tasks.ts";

/** The values are stored in records, and differ from those of consumer groups. */
export const MemberState = { STABLE: 1, UNREVOKED_TASKS: 2, UNRELEASED_TASKS: 3 } as const;

export type MemberMetadata = StreamsGroupMemberMetadataValue;

export interface StreamsMember extends ModernMember {
  /** A `MemberState`, or a value that a later Kafka version has written. */
  readonly state: number;
  /** The client tags are sorted by key. */
  readonly metadata: MemberMetadata;
  readonly assigned: Tasks;
  readonly pendingRevocation: Tasks;
}

const NO_METADATA: MemberMetadata = {
  instanceId: null,
  rackId: null,
  clientId: "",
  clientHost: "",
  rebalanceTimeoutMs: -1,
  topologyEpoch: -1,
  processId: "",
  userEndpoint: null,
  clientTags: [],
};

export function newMember(memberId: string): StreamsMember {
  return {
    memberId,
    memberEpoch: 0,
    previousMemberEpoch: 0,
    state: MemberState.STABLE,
    metadata: NO_METADATA,
    assigned: NO_TASKS,
    pendingRevocation: NO_TASKS,
  };
}

export function isReconciledTo(member: StreamsMember, targetEpoch: number): boolean {
  return member.state === MemberState.STABLE && member.memberEpoch === targetEpoch;
}

export function sameMetadata(a: MemberMetadata, b: MemberMetadata): boolean {
  return sameAssignorMetadata(a, b) && a.instanceId === b.instanceId && a.clientId === b.clientId &&
    a.clientHost === b.clientHost && a.rebalanceTimeoutMs === b.rebalanceTimeoutMs &&
    sameEndpoint(a, b);
}

export function sameEndpoint(a: MemberMetadata, b: MemberMetadata): boolean {
  return a.userEndpoint?.host === b.userEndpoint?.host &&
    a.userEndpoint?.port === b.userEndpoint?.port;
}

/** Compares the fields that an assignment may depend on. */
export function sameAssignorMetadata(a: MemberMetadata, b: MemberMetadata): boolean {
  return a.rackId === b.rackId && a.topologyEpoch === b.topologyEpoch &&
    a.processId === b.processId && a.clientTags.length === b.clientTags.length &&
    a.clientTags.every(({ key, value }, i) =>
      key === b.clientTags[i].key && value === b.clientTags[i].value
    );
}

export function sameAssignmentState(a: StreamsMember, b: StreamsMember): boolean {
  return a.memberEpoch === b.memberEpoch && a.previousMemberEpoch === b.previousMemberEpoch &&
    a.state === b.state && sameTasks(a.assigned, b.assigned) &&
    sameTasks(a.pendingRevocation, b.pendingRevocation);
}
