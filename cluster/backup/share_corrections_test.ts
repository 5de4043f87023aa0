import { assertEquals } from "../../lib/testing/assert.ts";
import { groupRecords } from "../../protocol/group_records/mod.ts";
import { shareRecords } from "../../protocol/share_records/mod.ts";
import { RestoredShareGroups } from "./share_corrections.ts";

const topicId = "SBPLDKBhRv-bnLLGkySCcg";
const keyOf = (partition: number) => ({ groupId: "g", topicId, partition });

/** The group lists the given partitions. Partition 0 starts at 5 and has acknowledged 7 to 12. */
function correct(initialized: number[], endOffset: number) {
  const restored = new RestoredShareGroups();
  const group = { groupId: "g" };
  const initializedTopics = [{ topicId, topicName: "t", partitions: initialized }];
  restored.replayGroup(groupRecords.record("ShareGroupMetadata", group, { epoch: 3 }), 1);
  restored.replayGroup(
    groupRecords.record("ShareGroupStatePartitionMetadata", group, { initializedTopics }),
    1,
  );
  const snapshot = { stateEpoch: 4, leaderEpoch: 9, startOffset: 0 };
  restored.replayState(shareRecords.record("ShareSnapshot", keyOf(0), snapshot), 2);
  const stateBatches = [{ firstOffset: 7, lastOffset: 12, deliveryState: 2, deliveryCount: 1 }];
  const update = { leaderEpoch: 9, startOffset: 5, deliveryCompleteCount: 6, stateBatches };
  restored.replayState(shareRecords.record("ShareUpdate", keyOf(0), update), 2);
  const { groups, states, resets } = restored.corrections(() => endOffset, 0);
  const described = states.get(2)!.map((each) => {
    const { value } = shareRecords.decode(each.key, each.value);
    if (value === null) return "tombstone";
    if (!("stateEpoch" in value)) {
      return value.stateBatches.map((b) => `${b.firstOffset}-${b.lastOffset}`).join();
    }
    const { startOffset, deliveryCompleteCount, stateEpoch, leaderEpoch } = value;
    return `start ${startOffset}, ${deliveryCompleteCount} complete, epochs ${stateEpoch} ${leaderEpoch}`;
  });
  const listed = groups.get(1)?.map(({ key, value }) => {
    const record = groupRecords.decode(key, value);
    return record.type === "ShareGroupStatePartitionMetadata" &&
      [...record.value!.initializedTopics[0].partitions];
  });
  return { states: described, listed, resets };
}

Deno.test("restored share groups: state is limited to the restored records, and to the group's epoch", () => {
  assertEquals(correct([0], 13), {
    states: ["tombstone", "start 5, 6 complete, epochs 3 0", "7-12"],
    listed: undefined,
    resets: [],
  });
  assertEquals(correct([0], 10).states, ["tombstone", "start 5, -1 complete, epochs 3 0", "7-9"]);
  const { states, resets } = correct([0], 2);
  assertEquals(states, ["tombstone", "start 2, 0 complete, epochs 3 0"]);
  assertEquals(resets, [{ key: keyOf(0), from: 5, to: 2 }]);
});

Deno.test("restored share groups: a partition that only the group or only the state knows is removed", () => {
  assertEquals(correct([0, 1], 13).listed, [[0]]);
  assertEquals(correct([], 13).states, ["tombstone"]);
});
