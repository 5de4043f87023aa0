import { runToCompletion } from "../../../lib/async/steps.ts";
import { assert, assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { ErrorCode, KafkaError } from "../../../protocol/errors.ts";
import { GROUP_ID, TestShareGroups } from "./testing/test_share_groups.ts";

const UNAVAILABLE = new KafkaError("COORDINATOR_NOT_AVAILABLE");

async function rejection(promise: Promise<unknown>): Promise<string> {
  return (await assertRejects(() => promise, KafkaError)).errorName;
}

/** Member `a` has both partitions of `t`, in epoch 3. */
async function stableGroup(config: Record<string, string> = {}): Promise<TestShareGroups> {
  const test = new TestShareGroups(config);
  test.setTopic("t", 2);
  await test.join("a");
  await test.heartbeat("a");
  return test;
}

Deno.test("share group: only initialized partitions are assigned, and the assignment is sent once", async () => {
  const test = new TestShareGroups();
  test.setTopic("t", 2);
  test.persister.holdCommits = true;
  const joined = await test.join("a");
  assertEquals([joined.memberEpoch, joined.assignment], [2, { topicPartitions: [] }]);
  assertEquals((await test.heartbeat("a")).assignment, null);
  test.persister.commit();
  await test.settle();
  const { memberEpoch, assignment } = await test.heartbeat("a");
  assertEquals([memberEpoch, assignment?.topicPartitions?.[0].partitions], [3, [0, 1]]);
  assertEquals(test.persister.stateOf(test.key("t", 1)).stateEpoch, 2);
  const { length } = test.runtime.records;
  assertEquals((await test.heartbeat("a")).assignment, null);
  assertEquals(test.runtime.records.length, length);
});

Deno.test("share group: a member that waits for its first partitions is told to return when they are due", async () => {
  const test = new TestShareGroups({ "group.share.assignment.interval.ms": "1000" });
  test.setTopic("t", 2);
  assertEquals((await test.join("a")).heartbeatIntervalMs, 1000);
  test.runtime.clock.advance(1000);
  assertEquals((await test.heartbeat("a")).heartbeatIntervalMs, 5000);
  test.runtime.clock.advance(400);
  assertEquals([(await test.join("b")).heartbeatIntervalMs, test.assigned("b")], [600, []]);
  test.runtime.clock.advance(600);
  assertEquals((await test.heartbeat("b")).heartbeatIntervalMs, 5000);
  assertEquals(test.assigned("b").length, 1);
  test.runtime.clock.advance(1000);
  assertEquals((await test.join("c", ["missing"])).heartbeatIntervalMs, 5000);
});

Deno.test("share group: rejects unknown groups and members, stale epochs and too many members", async () => {
  const test = await stableGroup({ "group.share.max.size": "2" });
  assertEquals(await rejection(test.heartbeat("a", { groupId: "other" })), "GROUP_ID_NOT_FOUND");
  assertEquals(await rejection(test.heartbeat("b")), "UNKNOWN_MEMBER_ID");
  for (const memberEpoch of [1, 4]) {
    assertEquals(await rejection(test.heartbeat("a", { memberEpoch })), "FENCED_MEMBER_EPOCH");
  }
  assertEquals((await test.heartbeat("a", { memberEpoch: 2 })).memberEpoch, 3);
  await test.join("b");
  assertEquals(await rejection(test.join("c")), "GROUP_MAX_SIZE_REACHED");
});

Deno.test("share group: a member's partitions move when its session expires, also after a reload", async () => {
  const test = await stableGroup();
  await test.join("b");
  test.restart();
  test.runtime.clock.advance(44_999);
  await test.heartbeat("a");
  assertEquals(test.assigned("a").length, 1);
  test.runtime.clock.advance(1);
  await test.heartbeat("a");
  assertEquals([test.group!.memberCount, test.assigned("a")], [1, ["t-0", "t-1"]]);
});

Deno.test("share group: added partitions and a recreated topic are initialized, and existing state is kept", async () => {
  const test = await stableGroup();
  const old = test.key("t", 0);
  const update = { stateEpoch: 2, leaderEpoch: 0, deliveryCompleteCount: 0, stateBatches: [] };
  await test.persister.write(old, { ...update, startOffset: 7 });
  test.setTopic("t", 3);
  for (const _ of [1, 2]) await test.heartbeat("a");
  assertEquals([test.assigned("a").length, test.persister.stateOf(old).startOffset], [3, 7]);
  test.deleteTopic("t");
  test.setTopic("t", 1);
  test.restart();
  assertEquals(test.group!.statePartitions.initialized.size, 0);
  for (const _ of [1, 2]) await test.heartbeat("a");
  assertEquals(test.assigned("a"), ["t-0"]);
  assertEquals(test.persister.stateOf(test.key("t", 0)).startOffset, -1);
});

Deno.test("share group: a failed initialization is retried after the retry interval, with a higher epoch", async () => {
  const test = new TestShareGroups();
  test.setTopic("t", 1);
  test.persister.failure = UNAVAILABLE;
  await test.join("a");
  test.persister.failure = null;
  assertEquals((await test.heartbeat("a")).heartbeatIntervalMs, 5000);
  assertEquals(test.group!.statePartitions.initialized.size, 0);
  test.runtime.clock.advance(30_000);
  for (const _ of [1, 2]) await test.heartbeat("a");
  assertEquals(test.assigned("a"), ["t-0"]);
  assertEquals(
    await rejection(test.persister.initialize(test.key("t", 0), 2, -1)),
    "FENCED_STATE_EPOCH",
  );
});

Deno.test("share group: the next coordinator resumes an initialization", async () => {
  const test = new TestShareGroups();
  test.setTopic("t", 1);
  test.persister.holdCommits = true;
  await test.join("a");
  test.restart();
  test.persister.holdCommits = false;
  test.persister.commit();
  await test.settle();
  assertEquals(test.group!.statePartitions.initializing.size, 1);
  for (const _ of [1, 2]) await test.heartbeat("a");
  assertEquals([test.assigned("a"), test.group!.statePartitions.initializing.size], [["t-0"], 0]);
});

Deno.test("share group: a failed reset keeps the partition's state", async () => {
  const test = await stableGroup();
  await test.leave("a");
  await test.alter("t", 0, 7);
  test.persister.failure = UNAVAILABLE;
  assertEquals((await test.alter("t", 0, 9)).values().next().value?.get(0), UNAVAILABLE);
  test.persister.failure = null;
  test.restart();
  await test.join("a");
  assertEquals([test.assigned("a").length, test.persister.stateOf(test.key("t", 0)).startOffset], [
    2,
    7,
  ]);
});

Deno.test("share group: a failed deletion keeps the group, and a retry on the next coordinator completes it", async () => {
  const test = await stableGroup();
  await test.leave("a");
  await test.alter("t", 0, 7);
  test.persister.failure = UNAVAILABLE;
  assertEquals(await rejection(test.operations.deleteGroup(GROUP_ID)), UNAVAILABLE.errorName);
  test.persister.failure = null;
  test.restart();
  assertEquals(await test.operations.deleteGroup(GROUP_ID), ErrorCode.NONE);
  assertEquals((await test.persister.readSummary(test.key("t", 0))).startOffset, -1);
  assertEquals(test.compacted(), []);
  test.restart();
  assert((await test.join("a")).memberEpoch! > 4, "the epoch continues");
});

Deno.test("share group: a member that joins during the group's deletion gets new state afterward", async () => {
  const test = await stableGroup();
  await test.leave("a");
  test.persister.holdCommits = true;
  const deleted = test.operations.deleteGroup(GROUP_ID);
  await test.settle();
  await test.join("b");
  assertEquals([test.assigned("b"), test.group!.statePartitions.initializing.size], [[], 0]);
  test.persister.holdCommits = false;
  test.persister.commit();
  assertEquals(await deleted, ErrorCode.NON_EMPTY_GROUP);
  await test.settle();
  await test.heartbeat("b");
  assertEquals([test.assigned("b").length, test.persister.stateOf(test.key("t", 0)).stateEpoch], [
    2,
    5,
  ]);
});

Deno.test("share group: its APIs reject the ID of another group type, even of an empty group", async () => {
  const test = new TestShareGroups();
  test.setTopic("t", 1);
  test.shard.classic.getOrCreate(GROUP_ID);
  assertEquals(await rejection(test.join("a")), "GROUP_ID_NOT_FOUND");
  assertEquals(await rejection(test.alter("t", 0, 0)), "GROUP_ID_NOT_FOUND");
  const deletion = test.operations.deleteOffsets(GROUP_ID, new Set());
  assertEquals(await rejection(deletion), "GROUP_ID_NOT_FOUND");
  assertEquals(
    runToCompletion(test.shard.share.describe(GROUP_ID)).errorMessage,
    "Group g is not a share group.",
  );
  assertEquals(test.runtime.records, []);
});
