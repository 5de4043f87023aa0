/** Replays streams group records. */
import type { GroupRecord, GroupRecordOf } from "../../../protocol/group_records/mod.ts";
import type { GroupStore } from "../group_store.ts";
import { MemberEpoch } from "../modern/modern_group.ts";
import { newMember } from "./member.ts";
import { RACK_AWARE_TAGS_KEY, STANDBY_REPLICAS_KEY } from "./records.ts";
import { StreamsGroup } from "./streams_group.ts";
import { NO_TASKS, targetTasksFromRecord, tasksFromRecord } from "./tasks.ts";
import { Topology } from "./topology/topology.ts";

export type StreamsGroupRecord = Extract<GroupRecord, { type: `StreamsGroup${string}` }>;

export function replayStreamsRecord(groups: GroupStore, record: StreamsGroupRecord): void {
  const group = groups.forReplay(StreamsGroup, record);
  if (group === undefined) return;
  switch (record.type) {
    case "StreamsGroupMetadata":
      if (record.value === null) return groups.remove(group.groupId);
      return replayMetadata(group, record.value);
    case "StreamsGroupTopology":
      group.topology = record.value && new Topology(record.value);
      group.cache = null;
      return;
    case "StreamsGroupMemberMetadata": {
      const { key: { memberId }, value: metadata } = record;
      if (metadata === null) return group.removeMember(memberId);
      return group.setMember({ ...group.members.get(memberId) ?? newMember(memberId), metadata });
    }
    case "StreamsGroupTargetAssignmentMetadata":
      group.hasNewerTargets = false;
      return group.setTargetMetadata(record.value);
    case "StreamsGroupTargetAssignmentMember":
      group.hasNewerTargets ||= record.value !== null;
      return group.setTarget(
        record.key.memberId,
        record.value && targetTasksFromRecord(record.value),
      );
    case "StreamsGroupCurrentMemberAssignment":
      return replayAssignment(group, record);
  }
}

function replayMetadata(
  group: StreamsGroup,
  value: NonNullable<GroupRecordOf<"StreamsGroupMetadata">["value"]>,
): void {
  group.groupEpoch = value.epoch;
  group.metadataHash = value.metadataHash;
  group.validatedTopologyEpoch = value.validatedTopologyEpoch;
  const replicas = value.lastAssignmentConfigs?.find(({ key }) => key === STANDBY_REPLICAS_KEY);
  group.standbyReplicas = replicas === undefined ? null : Number(replicas.value);
  const tags = value.lastAssignmentConfigs?.find(({ key }) => key === RACK_AWARE_TAGS_KEY);
  group.rackAwareTags = tags?.value ?? "";
  const { storedDescriptionTopologyEpoch, failedDescriptionTopologyEpoch } = value;
  group.descriptionEpochs = { storedDescriptionTopologyEpoch, failedDescriptionTopologyEpoch };
}

function replayAssignment(
  group: StreamsGroup,
  { key: { memberId }, value }: GroupRecordOf<"StreamsGroupCurrentMemberAssignment">,
): void {
  const before = group.members.get(memberId);
  if (value === null) {
    if (before === undefined) return;
    const epochs = { memberEpoch: MemberEpoch.LEAVE, previousMemberEpoch: MemberEpoch.LEAVE };
    return group.setMember({
      ...before,
      ...epochs,
      assigned: NO_TASKS,
      pendingRevocation: NO_TASKS,
    });
  }
  const { memberEpoch, previousMemberEpoch, state } = value;
  group.setMember({
    ...before ?? newMember(memberId),
    memberEpoch,
    previousMemberEpoch,
    state,
    assigned: tasksFromRecord(value.activeTasks, value.standbyTasks, memberEpoch),
    pendingRevocation: tasksFromRecord(
      value.activeTasksPendingRevocation,
      value.standbyTasksPendingRevocation,
      memberEpoch,
    ),
  });
}
