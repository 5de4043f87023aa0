/**
 * Repairs a log in which a group took the ID of a group of another type without its tombstones.
 * Releases that skipped share and streams records wrote such logs.
 *
 * Kafka fails to load a partition if it meets a record, even a tombstone, while the ID belongs to
 * another group type. So the missing tombstones must be at a position at which the ID is free, both
 * before and after compaction. For Kafka, a GroupMetadata tombstone frees the ID of any group.
 */
import { type GroupRecord, groupRecords } from "../../protocol/group_records/mod.ts";
import type { CoordinatorResult } from "../runtime/shard.ts";
import { ClassicGroup } from "./classic/classic_group.ts";
import { ConsumerGroup } from "./consumer/consumer_group.ts";
import { allRecords } from "./consumer/records.ts";
import type { GroupEnvironment } from "./group_store.ts";

/** Call this once the log is replayed. */
export function repairReplacedGroups(environment: GroupEnvironment): void {
  const { groups, context } = environment;
  for (const groupId of groups.replacedIds) {
    context.logger.warn("group ID was reused by another group type; the later group is kept", {
      groupId,
    });
    const group = groups.find(groupId);
    // A classic group's next record would supersede the tombstone that frees the ID.
    if (group instanceof ClassicGroup) group.inheritedTombstones = groups.replacedOf(groupId);
    else context.timers.schedule(`repair ${groupId}`, 0, () => repair(environment, groupId));
  }
}

function repair({ groups }: GroupEnvironment, groupId: string): CoordinatorResult<GroupRecord> {
  const group = groups.find(groupId);
  // Other groups are skipped. The first load after its deletion repairs the log.
  if (group !== undefined && !(group instanceof ConsumerGroup)) {
    return { records: [], response: undefined };
  }
  const records = [
    groupRecords.tombstone("GroupMetadata", { group: groupId }),
    ...groups.replacedOf(groupId),
    ...group === undefined ? [] : [...group.tombstones(), ...allRecords(group)],
  ];
  return { records, response: undefined };
}
