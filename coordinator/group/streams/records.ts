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

/** The keys of the assignment configs. */
export const STANDBY_REPLICAS_KEY = "num.standby.replicas";
export const RACK_AWARE_TAGS_KEY = "rack.aware.assignment.tags";

/** The state of Kafka's topology description plugin (KIP-1331), which Takhin only preserves. */
export interface DescriptionEpochs {
  readonly storedDescriptionTopologyEpoch: number;
  readonly failedDescriptionTopologyEpoch: number;
}

/** The inputs of the assignor other than the members. A change bumps the group epoch. */
export interface AssignmentInputs {
  readonly metadataHash: bigint;
  /** The topology's epoch if it is ready, or -1. */
  readonly validatedTopologyEpoch: number;
  /** Null if the group's last record does not have it. */
  readonly standbyReplicas: number | null;
  /** The client tags that every member should have, comma-separated. */
  readonly rackAwareTags: string;
}

export function epochRecord(
  { groupId, descriptionEpochs }: { groupId: string; descriptionEpochs: DescriptionEpochs },
  epoch: number,
  { metadataHash, validatedTopologyEpoch, standbyReplicas, rackAwareTags }: AssignmentInputs,
): GroupRecord {
  return groupRecords.record("StreamsGroupMetadata", { groupId }, {
    epoch,
    metadataHash,
    validatedTopologyEpoch,
    lastAssignmentConfigs: [
      { key: STANDBY_REPLICAS_KEY, value: String(standbyReplicas ?? "") },
      { key: RACK_AWARE_TAGS_KEY, value: rackAwareTags },
    ].filter(({ value }) => value !== ""),
    ...descriptionEpochs,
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
