/** Builds the GroupMetadata records that persist classic groups. */
import { type GroupRecordOf, groupRecords } from "../../../protocol/group_records/mod.ts";
import type { ClassicGroup } from "./classic_group.ts";
import { NO_ASSIGNMENT } from "./classic_member.ts";

export type GroupMetadataRecord = GroupRecordOf<"GroupMetadata">;
type GroupMetadataValue = NonNullable<GroupMetadataRecord["value"]>;

/** The version that Kafka 4.3 writes. Version 4, which adds tagged fields, is only read. */
const VALUE_VERSION = 3;

const NO_TIMESTAMP = -1;

function record(groupId: string, value: Partial<GroupMetadataValue>): GroupMetadataRecord {
  return groupRecords.record(
    "GroupMetadata",
    { group: groupId },
    value,
    VALUE_VERSION,
  ) as GroupMetadataRecord;
}

/**
 * Builds a record with the given assignments, by member ID. Omitted members get an empty
 * assignment.
 */
export function groupRecord(
  group: ClassicGroup,
  assignments: ReadonlyMap<string, Uint8Array>,
): GroupMetadataRecord {
  const members = Array.from(group.members.values(), (member) => ({
    memberId: member.memberId,
    groupInstanceId: member.instanceId,
    clientId: member.clientId,
    clientHost: member.clientHost,
    rebalanceTimeout: member.rebalanceTimeoutMs,
    sessionTimeout: member.sessionTimeoutMs,
    subscription: member.metadataOf(group.protocolName),
    assignment: assignments.get(member.memberId) ?? NO_ASSIGNMENT,
  }));
  return record(group.groupId, {
    protocolType: group.protocolType ?? "",
    generation: group.generation,
    protocol: group.protocolName,
    leader: group.leaderId,
    currentStateTimestamp: group.stateSinceMs ?? NO_TIMESTAMP,
    members,
  });
}

/** Builds a record with the members' current assignments. */
export function currentGroupRecord(group: ClassicGroup): GroupMetadataRecord {
  const assigned = Array.from(group.members.values(), (m) => [m.memberId, m.assignment] as const);
  return groupRecord(group, new Map(assigned));
}

/** Builds the record of a new group. It has no members, even if one is joining. */
export function newGroupRecord(group: ClassicGroup): GroupMetadataRecord {
  return record(group.groupId, {
    protocol: null,
    leader: null,
    currentStateTimestamp: group.stateSinceMs ?? NO_TIMESTAMP,
  });
}

export function groupTombstone(groupId: string): GroupMetadataRecord {
  return groupRecords.tombstone("GroupMetadata", { group: groupId }) as GroupMetadataRecord;
}
