/** The conditions under which Kafka 4.3.1 fails to load the records of one streams group. */
import { assert, assertEquals } from "../../../../lib/testing/assert.ts";
import type { GroupRecord } from "../../../../protocol/group_records/mod.ts";

export function assertLoadableByKafka(records: readonly GroupRecord[]): void {
  /** Whether each member's current assignment has been deleted. */
  const members = new Map<string, boolean>();
  const targets = new Set<string>();
  let hasAssignmentEpoch = false;
  let isClassic = false;
  for (const { type, key, value } of records) {
    if (type === "GroupMetadata") isClassic = value !== null;
    if (!type.startsWith("StreamsGroup")) continue;
    assert(!isClassic, `${type} follows a classic group`);
    const memberId = "memberId" in key ? key.memberId : "";
    const isDeleted = value === null;
    if (type === "StreamsGroupCurrentMemberAssignment") {
      if (!isDeleted || members.has(memberId)) members.set(memberId, isDeleted);
    } else if (type === "StreamsGroupTargetAssignmentMember") {
      if (isDeleted) targets.delete(memberId);
      else targets.add(memberId);
    } else if (type === "StreamsGroupMemberMetadata") {
      if (!isDeleted) members.set(memberId, members.get(memberId) ?? false);
      else if (members.has(memberId)) {
        assert(members.get(memberId) && !targets.has(memberId), `${memberId} is deleted too early`);
        members.delete(memberId);
      }
    } else if (type === "StreamsGroupTargetAssignmentMetadata") {
      if (isDeleted) assertEquals([...targets], [], "targets without an epoch");
      hasAssignmentEpoch = !isDeleted;
    } else if (type === "StreamsGroupMetadata" && isDeleted) {
      assert(members.size === 0 && !hasAssignmentEpoch, "the group is deleted too early");
    }
  }
}
