/** Builds the records of streams groups. */
import { type GroupRecord, groupRecords } from "../../../protocol/group_records/mod.ts";
import type { TargetFormat } from "../modern/epochs.ts";
import type { StreamsMember } from "./member.ts";
import {
  listTaskEpochs,
  listTasks,
  NO_TARGET_TASKS,
  sameTargetTasks,
  type TargetTasks,
} from "./tasks.ts";
import { knownFieldsOf, type TopologyValue } from "./topology/topology.ts";

/** The only assignment config. */
export const STANDBY_REPLICAS_KEY = "num.standby.replicas";

/** The inputs of the assignor other than the members. A change bumps the group epoch. */
export interface AssignmentInputs {
  readonly metadataHash: bigint;
  /** The topology's epoch if it is ready, or -1. */
  readonly validatedTopologyEpoch: number;
  /** Null if the group's last record does not have it. */
  readonly standbyReplicas: number | null;
}

export function epochRecord(
  groupId: string,
  epoch: number,
  { metadataHash, validatedTopologyEpoch, standbyReplicas }: AssignmentInputs,
): GroupRecord {
  return groupRecords.record("StreamsGroupMetadata", { groupId }, {
    epoch,
    metadataHash,
    validatedTopologyEpoch,
    lastAssignmentConfigs: standbyReplicas === null
      ? []
      : [{ key: STANDBY_REPLICAS_KEY, value: String(standbyReplicas) }],
  });
}

export function topologyRecord(groupId: string, topology: TopologyValue): GroupRecord {
  return groupRecords.record("StreamsGroupTopology", { groupId }, {
    epoch: topology.epoch,
    subtopologies: topology.subtopologies.map(knownFieldsOf),
  });
}

export function memberRecord(groupId: string, { memberId, metadata }: StreamsMember): GroupRecord {
  return groupRecords.record("StreamsGroupMemberMetadata", { groupId, memberId }, metadata);
}

export function assignmentRecord(groupId: string, member: StreamsMember): GroupRecord {
  const { memberId, memberEpoch, previousMemberEpoch, state } = member;
  const assigned = listTaskEpochs(member.assigned);
  const revoking = listTaskEpochs(member.pendingRevocation);
  return groupRecords.record("StreamsGroupCurrentMemberAssignment", { groupId, memberId }, {
    memberEpoch,
    previousMemberEpoch,
    state,
    activeTasks: assigned.active,
    standbyTasks: assigned.standby,
    activeTasksPendingRevocation: revoking.active,
    standbyTasksPendingRevocation: revoking.standby,
  });
}

export const TARGET_FORMAT: TargetFormat<TargetTasks> = {
  empty: NO_TARGET_TASKS,
  same: sameTargetTasks,
  record: (groupId, memberId, target) =>
    groupRecords.record(
      "StreamsGroupTargetAssignmentMember",
      { groupId, memberId },
      listTasks(target),
    ),
};
