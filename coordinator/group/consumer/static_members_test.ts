import { assertEquals, assertThrows } from "../../../lib/testing/assert.ts";
import { type ErrorName, KafkaError } from "../../../protocol/errors.ts";
import { assignedIn, TestConsumerGroups } from "../../testing/test_consumer_groups.ts";

const errorOf = (run: () => unknown): ErrorName => assertThrows(run, KafkaError).errorName;

/** Creates a stable group of two static members: `a` (instance `i`) and `b` (instance `j`). */
function withStaticMembers(): TestConsumerGroups {
  const test = new TestConsumerGroups({ "group.consumer.assignment.interval.ms": "0" });
  test.setTopic("topic", 4);
  test.join("a", { instanceId: "i" });
  test.join("b", { instanceId: "j" });
  const retained = assignedIn(test.heartbeat({ memberId: "a", memberEpoch: 2, instanceId: "i" }))!;
  const topicPartitions = Object.entries(retained).map(([topicId, partitions]) => ({
    topicId,
    partitions: [...partitions],
  }));
  test.heartbeat({ memberId: "a", memberEpoch: 2, instanceId: "i", topicPartitions });
  test.heartbeat({ memberId: "b", memberEpoch: 3, instanceId: "j" });
  return test;
}

const leaveTemporarily = (test: TestConsumerGroups) =>
  test.heartbeat({ memberId: "a", memberEpoch: -2, instanceId: "i" });

const assignedTo = (
  test: TestConsumerGroups,
  memberId: string,
) => [...test.group().requireMember(memberId).assigned.get(test.topicId("topic"))?.keys() ?? []];

Deno.test("static member: keeps its partitions after leaving with epoch -2", () => {
  const test = withStaticMembers();
  const assigned = assignedTo(test, "a");
  assertEquals(leaveTemporarily(test), { memberId: "a", memberEpoch: -2 });
  assertEquals(test.group().requireMember("a").memberEpoch, -2);
  assertEquals(assignedTo(test, "a"), assigned);
  assertEquals(test.group().groupEpoch, 3);
});

Deno.test("static member: gets the same partitions on rejoining, without a rebalance", () => {
  const test = withStaticMembers();
  const assigned = assignedTo(test, "a");
  leaveTemporarily(test);
  const response = test.join("a2", { instanceId: "i" });
  assertEquals(assignedIn(response), { [test.topicId("topic")]: assigned });
  assertEquals(response.memberEpoch, 3);
  assertEquals(test.group().groupEpoch, 3);
  assertEquals([...test.group().members.keys()].sort(), ["a2", "b"]);
  assertEquals(test.group().state, "Stable");
});

Deno.test("static member: can rejoin with its previous member ID", () => {
  const test = withStaticMembers();
  leaveTemporarily(test);
  assertEquals(test.join("a", { instanceId: "i" }).memberEpoch, 3);
  assertEquals(test.group().memberCount, 2);
});

Deno.test("static member: has assignment epoch 0 for all partitions after rejoining", () => {
  const test = withStaticMembers();
  leaveTemporarily(test);
  test.join("a2", { instanceId: "i" });
  const epochs = test.group().requireMember("a2").assigned.get(test.topicId("topic"))!;
  assertEquals(new Set(epochs.values()), new Set([0]));
});

Deno.test("static member: rejoining with a different subscription triggers a rebalance", () => {
  const test = withStaticMembers();
  test.setTopic("other", 1);
  leaveTemporarily(test);
  const response = test.join("a2", { instanceId: "i", subscribedTopicNames: ["other"] });
  assertEquals(assignedIn(response), { [test.topicId("other")]: [0] });
  assertEquals(test.group().groupEpoch, 4);
});

Deno.test("static member: joining with an instance ID in use fails with UNRELEASED_INSTANCE_ID", () => {
  const test = withStaticMembers();
  assertEquals(errorOf(() => test.join("c", { instanceId: "i" })), "UNRELEASED_INSTANCE_ID");
  assertEquals(errorOf(() => test.join("a", { instanceId: "i" })), "UNRELEASED_INSTANCE_ID");
});

Deno.test("static member: a replaced member is fenced and cannot leave", () => {
  const test = withStaticMembers();
  leaveTemporarily(test);
  test.join("a2", { instanceId: "i" });
  for (const memberEpoch of [3, -1, -2]) {
    const heartbeat = () => test.heartbeat({ memberId: "a", memberEpoch, instanceId: "i" });
    assertEquals(errorOf(heartbeat), "FENCED_INSTANCE_ID", `${memberEpoch}`);
  }
});

Deno.test("static member: an unknown instance ID fails with UNKNOWN_MEMBER_ID", () => {
  const test = withStaticMembers();
  for (const memberEpoch of [3, -1, -2]) {
    const heartbeat = () => test.heartbeat({ memberId: "a", memberEpoch, instanceId: "k" });
    assertEquals(errorOf(heartbeat), "UNKNOWN_MEMBER_ID", `${memberEpoch}`);
  }
});

Deno.test("static member: cannot use its old epoch after leaving", () => {
  const test = withStaticMembers();
  leaveTemporarily(test);
  assertEquals(
    errorOf(() => test.heartbeat({ memberId: "a", memberEpoch: 3, instanceId: "i" })),
    "FENCED_MEMBER_EPOCH",
  );
});

Deno.test("static member: is removed if it does not rejoin within the session timeout", () => {
  const test = withStaticMembers();
  leaveTemporarily(test);
  test.advance(40_000);
  test.heartbeat({ memberId: "b", memberEpoch: 3, instanceId: "j" });
  test.advance(5_000);
  assertEquals([...test.group().members.keys()], ["b"]);
  const response = test.heartbeat({ memberId: "b", memberEpoch: 3, instanceId: "j" });
  assertEquals(assignedIn(response), { [test.topicId("topic")]: [0, 1, 2, 3] });
});

Deno.test("static member: is removed immediately on leaving with epoch -1", () => {
  const test = withStaticMembers();
  test.heartbeat({ memberId: "a", memberEpoch: -1, instanceId: "i" });
  assertEquals([...test.group().members.keys()], ["b"]);
  assertEquals(test.join("c", { instanceId: "i" }).memberId, "c");
});

Deno.test("static member: leaving completes its pending revocations", () => {
  const test = withStaticMembers();
  test.join("c");
  const b = { memberId: "b", instanceId: "j" };
  test.heartbeat({ ...b, memberEpoch: 3 });
  test.heartbeat({ memberId: "a", instanceId: "i", memberEpoch: 3 });
  test.heartbeat({ memberId: "a", memberEpoch: -2, instanceId: "i" });
  test.heartbeat({ ...b, memberEpoch: -2 });
  assertEquals(test.join("a2", { instanceId: "i" }).memberEpoch, 4);
  assertEquals(test.join("b2", { instanceId: "j" }).memberEpoch, 4);
  test.heartbeat({ memberId: "c", memberEpoch: 4 });
  assertEquals(test.group().state, "Stable");
  const all = ["a2", "b2", "c"].flatMap((memberId) => assignedTo(test, memberId));
  assertEquals(all.sort(), [0, 1, 2, 3]);
});

Deno.test("static member: can rejoin a full group", () => {
  const test = new TestConsumerGroups({ "group.consumer.max.size": "1" });
  test.join("a", { instanceId: "i" });
  leaveTemporarily(test);
  assertEquals(errorOf(() => test.join("b", { instanceId: "j" })), "GROUP_MAX_SIZE_REACHED");
  assertEquals(test.join("a2", { instanceId: "i" }).memberId, "a2");
});

Deno.test("static member: causes a rebalance only if it changes the group's assignor", () => {
  for (const [serverAssignor, groupEpoch] of [["uniform", 3], ["range", 4]] as const) {
    const test = withStaticMembers();
    leaveTemporarily(test);
    test.join("a2", { instanceId: "i", serverAssignor });
    assertEquals(test.group().groupEpoch, groupEpoch);
  }
});
