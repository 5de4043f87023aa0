/** Replays consumer group records. */
import type { GroupRecord, GroupRecordOf } from "../../../protocol/group_records/mod.ts";
import type { GroupEnvironment } from "../group_store.ts";
import { targetFromRecord } from "../modern/assignment.ts";
import { ConsumerGroup } from "./consumer_group.ts";
import { newMember, withAssignment, withMetadata, withoutAssignment } from "./member.ts";

export type ConsumerGroupRecord = Extract<GroupRecord, { type: `ConsumerGroup${string}` }>;

export class ConsumerReplay {
  constructor(private readonly env: GroupEnvironment) {}

  apply(record: ConsumerGroupRecord): void {
    const group = this.env.groups.forReplay(ConsumerGroup, record);
    if (group === undefined) return;
    switch (record.type) {
      case "ConsumerGroupMetadata":
        return this.replayMetadata(group, record.value);
      case "ConsumerGroupPartitionMetadata":
        group.hasPartitionMetadataRecord = record.value !== null;
        return;
      case "ConsumerGroupMemberMetadata":
        return replayMember(group, record);
      case "ConsumerGroupTargetAssignmentMetadata":
        return group.setTargetMetadata(record.value);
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
