/** Replays consumer group records. */
import type { GroupRecord, GroupRecordOf } from "../../../protocol/group_records/mod.ts";
import type { GroupEnvironment } from "../group_store.ts";
import { targetFromRecord } from "./assignment.ts";
import { ConsumerGroup } from "./consumer_group.ts";
import { newMember, withAssignment, withMetadata, withoutAssignment } from "./member.ts";

export type ConsumerGroupRecord = Extract<GroupRecord, { type: `ConsumerGroup${string}` }>;

export class ConsumerReplay {
  constructor(private readonly env: GroupEnvironment) {}

  apply(record: ConsumerGroupRecord): void {
    const { groupId } = record.key;
    const group = record.value === null ? this.findGroup(groupId) : this.getOrCreateGroup(groupId);
    if (group === null) return;
    switch (record.type) {
      case "ConsumerGroupMetadata":
        return this.replayMetadata(group, record.value);
      case "ConsumerGroupPartitionMetadata":
        group.hasPartitionMetadataRecord = record.value !== null;
        return;
      case "ConsumerGroupMemberMetadata":
        return replayMember(group, record);
      case "ConsumerGroupTargetAssignmentMetadata":
        group.assignmentEpoch = record.value?.assignmentEpoch ?? -1;
        group.assignmentTimestamp = record.value?.assignmentTimestamp ?? 0;
        return;
      case "ConsumerGroupTargetAssignmentMember": {
        const { key, value } = record;
        const target = value === null ? null : targetFromRecord(value.topicPartitions);
        return group.setTarget(key.memberId, target);
      }
      case "ConsumerGroupCurrentMemberAssignment":
        return replayAssignment(group, record);
      case "ConsumerGroupRegularExpression":
        return replayPattern(group, record);
    }
  }

  private findGroup(groupId: string): ConsumerGroup | null {
    const group = this.env.groups.find(groupId);
    return group instanceof ConsumerGroup ? group : null;
  }

  /**
   * Returns the group, creating it if needed. An empty classic group is replaced, because a group
   * that only stores offsets has no group record and therefore no tombstone.
   */
  private getOrCreateGroup(groupId: string): ConsumerGroup | null {
    const { groups, context } = this.env;
    const before = groups.find(groupId);
    if (before instanceof ConsumerGroup) return before;
    if (before !== undefined && !before.isEmpty) {
      context.logger.error(
        "skipping consumer group record because the group has a different type",
        {
          groupId,
        },
      );
      return null;
    }
    const group = new ConsumerGroup(groupId);
    groups.set(group);
    return group;
  }

  private replayMetadata(
    group: ConsumerGroup,
    value: GroupRecordOf<"ConsumerGroupMetadata">["value"],
  ): void {
    if (value === null) return this.env.groups.remove(group.groupId);
    group.groupEpoch = value.epoch;
    group.metadataHash = value.metadataHash;
  }
}

function replayMember(
  group: ConsumerGroup,
  { key: { memberId }, value }: GroupRecordOf<"ConsumerGroupMemberMetadata">,
): void {
  if (value === null) return group.removeMember(memberId);
  group.setMember(withMetadata(group.members.get(memberId) ?? newMember(memberId), value));
}

function replayAssignment(
  group: ConsumerGroup,
  { key: { memberId }, value }: GroupRecordOf<"ConsumerGroupCurrentMemberAssignment">,
): void {
  const before = group.members.get(memberId);
  if (value !== null) group.setMember(withAssignment(before ?? newMember(memberId), value));
  else if (before !== undefined) group.setMember(withoutAssignment(before));
}

function replayPattern(
  group: ConsumerGroup,
  { key, value }: GroupRecordOf<"ConsumerGroupRegularExpression">,
): void {
  const { regularExpression } = key;
  if (value === null) return group.setResolvedPattern(regularExpression, null);
  const { topics, version, timestamp } = value;
  group.setResolvedPattern(regularExpression, { topics: new Set(topics), version, timestamp });
}
