/** Builds the records that persist consumer groups. */
import { type GroupRecord, groupRecords } from "../../../protocol/group_records/mod.ts";
import {
  listPartitionEpochs,
  listPartitions,
  NO_TARGET,
  type Target,
} from "../modern/assignment.ts";
import { groupTombstones, targetMetadataRecord } from "../modern/records.ts";
import type { ConsumerGroup } from "./consumer_group.ts";
import type { ConsumerMember } from "./member.ts";
import type { ResolvedPattern } from "../modern/subscriptions.ts";

export function epochRecord(groupId: string, epoch: number, metadataHash: bigint): GroupRecord {
  return groupRecords.record("ConsumerGroupMetadata", { groupId }, { epoch, metadataHash });
}

export function memberRecord(groupId: string, member: ConsumerMember): GroupRecord {
  const { memberId } = member;
  return groupRecords.record("ConsumerGroupMemberMetadata", { groupId, memberId }, {
    instanceId: member.instanceId,
    rackId: member.rackId,
    clientId: member.clientId,
    clientHost: member.clientHost,
    subscribedTopicNames: [...member.subscribedTopicNames].sort(),
    subscribedTopicRegex: member.subscribedTopicRegex,
    rebalanceTimeoutMs: member.rebalanceTimeoutMs,
    serverAssignor: member.serverAssignor,
    classicMemberMetadata: member.classic,
  });
}

export function targetRecord(groupId: string, memberId: string, target: Target): GroupRecord {
  return groupRecords.record("ConsumerGroupTargetAssignmentMember", { groupId, memberId }, {
    topicPartitions: listPartitions(target),
  });
}

export function assignmentRecord(groupId: string, member: ConsumerMember): GroupRecord {
  const { memberId } = member;
  return groupRecords.record("ConsumerGroupCurrentMemberAssignment", { groupId, memberId }, {
    memberEpoch: member.memberEpoch,
    previousMemberEpoch: member.previousMemberEpoch,
    state: member.state,
    assignedPartitions: listPartitionEpochs(member.assigned),
    partitionsPendingRevocation: listPartitionEpochs(member.pendingRevocation),
  });
}

export function patternRecord(
  groupId: string,
  regularExpression: string,
  resolved: ResolvedPattern,
): GroupRecord {
  return groupRecords.record("ConsumerGroupRegularExpression", { groupId, regularExpression }, {
    topics: [...resolved.topics].sort(),
    version: resolved.version,
    timestamp: resolved.timestamp,
  });
}

export function patternTombstone(groupId: string, regularExpression: string): GroupRecord {
  return groupRecords.tombstone("ConsumerGroupRegularExpression", { groupId, regularExpression });
}

export function partitionMetadataTombstone(groupId: string): GroupRecord {
  return groupRecords.tombstone("ConsumerGroupPartitionMetadata", { groupId });
}

/**
 * Returns the tombstones that delete a group. `memberIds` are the members at that point in the log,
 * which differ from the current ones if earlier records in the batch replace a member.
 */
export function consumerGroupTombstones(
  group: ConsumerGroup,
  memberIds: readonly string[] = [...group.members.keys()],
): GroupRecord[] {
  const { groupId, subscriptions } = group;
  return groupTombstones(group, memberIds, [
    ...Array.from(subscriptions.resolvedPatterns.keys(), (each) => patternTombstone(groupId, each)),
    partitionMetadataTombstone(groupId),
  ]);
}

/** Returns all of a group's records, in the order that Kafka writes them. */
export function allRecords(group: ConsumerGroup): GroupRecord[] {
  const { groupId, groupEpoch, metadataHash, assignmentEpoch, assignmentTimestamp } = group;
  const members = [...group.members.values()];
  return [
    ...members.map((member) => memberRecord(groupId, member)),
    ...Array.from(
      group.subscriptions.resolvedPatterns,
      ([pattern, resolved]) => patternRecord(groupId, pattern, resolved),
    ),
    epochRecord(groupId, groupEpoch, metadataHash),
    ...members.map(({ memberId }) =>
      targetRecord(groupId, memberId, group.targetOf(memberId) ?? NO_TARGET)
    ),
    targetMetadataRecord(group, assignmentEpoch, assignmentTimestamp),
    ...members.map((member) => assignmentRecord(groupId, member)),
  ];
}
