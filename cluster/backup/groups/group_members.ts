/**
 * Removes the members of restored groups. They belong to the old cluster, and until their sessions
 * timed out they would block rebalances, and the offset resets that follow a restore.
 */
import type { EncodedRecord } from "../../../protocol/coordinator_record.ts";
import { type GroupRecord, groupRecords } from "../../../protocol/group_records/mod.ts";
import { unlessUnknown } from "./commits.ts";
import type { RestoredLog } from "./restored_log.ts";

/** The version that Kafka writes. */
const GROUP_VALUE_VERSION = 3;

/** In the order in which a coordinator writes their tombstones. */
const MEMBER_RECORDS: readonly GroupRecord["type"][] = [
  "ShareGroupCurrentMemberAssignment",
  "ShareGroupTargetAssignmentMember",
  "ShareGroupMemberMetadata",
];

/** Returns the records that empty the classic groups and the share groups in a partition of `__consumer_offsets`. */
export function memberRemovals(log: RestoredLog, nowMs: number): EncodedRecord[] {
  const removals = new Map<string, EncodedRecord & { readonly order: number }>();
  for (const { key, value } of log.committedRecords()) {
    const record = key && unlessUnknown(() => groupRecords.decode(key, value));
    if (key === null || record === null) continue;
    const order = MEMBER_RECORDS.indexOf(record.type);
    if (order < 0 && record.type !== "GroupMetadata") continue;
    removals.delete(key.toHex());
    if (record.value === null) continue;
    if (record.type !== "GroupMetadata") {
      removals.set(key.toHex(), { key: key.slice(), value: null, order });
    } else if (record.value.members.length > 0) {
      const { protocolType, generation } = record.value;
      const empty = {
        protocolType,
        generation: generation + 1,
        protocol: null,
        leader: null,
        currentStateTimestamp: nowMs,
        members: [],
      };
      const encoded = groupRecords.encode(
        groupRecords.record("GroupMetadata", record.key, empty, GROUP_VALUE_VERSION),
      );
      removals.set(key.toHex(), { ...encoded, order });
    }
  }
  return [...removals.values()].sort((a, b) => a.order - b.order);
}
