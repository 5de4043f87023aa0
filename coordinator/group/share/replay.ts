/** Replays share group records. */
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type { GroupStore } from "../group_store.ts";
import { targetFromRecord } from "../modern/assignment.ts";
import type { GroupLookup } from "./group_lookup.ts";
import { newMember, withAssignment, withMetadata } from "./member.ts";
import { ShareGroup } from "./share_group.ts";
import { NO_STATE_PARTITIONS, statePartitionsFromRecord } from "./state_partitions.ts";

export type ShareGroupRecord = Extract<GroupRecord, { type: `ShareGroup${string}` }>;

export function replayShareRecord(
  groups: GroupStore,
  lookup: GroupLookup,
  record: ShareGroupRecord,
): void {
  const group = groups.forReplay(ShareGroup, record);
  if (group === undefined) return;
  const { type, key, value } = record;
  switch (type) {
    case "ShareGroupMetadata":
      if (value === null) return lookup.remove(group);
      group.groupEpoch = value.epoch;
      group.metadataHash = value.metadataHash;
      return;
    case "ShareGroupMemberMetadata": {
      if (value === null) return group.removeMember(key.memberId);
      const before = group.members.get(key.memberId) ?? newMember(key.memberId);
      return group.setMember(withMetadata(before, value));
    }
    case "ShareGroupTargetAssignmentMetadata":
      return group.setTargetMetadata(value);
    case "ShareGroupTargetAssignmentMember":
      return group.setTarget(key.memberId, value && targetFromRecord(value.topicPartitions));
    case "ShareGroupCurrentMemberAssignment": {
      const before = group.members.get(key.memberId);
      if (before === undefined && value === null) return;
      return group.setMember(withAssignment(before ?? newMember(key.memberId), value));
    }
    case "ShareGroupStatePartitionMetadata":
      group.statePartitions = value ? statePartitionsFromRecord(value) : NO_STATE_PARTITIONS;
      if (group.statePartitions.initializing.size > 0) group.lastStateEpoch = group.groupEpoch;
      return;
  }
}
