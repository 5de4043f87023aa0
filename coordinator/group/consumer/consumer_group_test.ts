import { assertEquals, assertThrows } from "../../../lib/testing/assert.ts";
import { type ErrorName, KafkaError } from "../../../protocol/errors.ts";
import { ZERO_UUID } from "../../../protocol/codec/uuid.ts";
import { GROUP_ID, TestConsumerGroups } from "../../testing/test_consumer_groups.ts";
import type { CommitOrigin } from "../group.ts";

/** Creates a group in which `a` has handed two of four partitions to `b`. Both are at epoch 3. */
function withMembers(): TestConsumerGroups {
  const test = new TestConsumerGroups({ "group.consumer.assignment.interval.ms": "0" });
  test.setTopic("topic", 4);
  test.join("a", { rackId: "rack", subscribedTopicNames: ["topic", "missing"] });
  test.join("b", { instanceId: "i" });
  test.heartbeat({ memberId: "a", memberEpoch: 2 });
  const topicId = test.topicId("topic");
  const retained = [...test.group().requireMember("a").assigned.get(topicId)!.keys()];
  const topicPartitions = [{ topicId, partitions: retained }];
  test.heartbeat({ memberId: "a", memberEpoch: 2, topicPartitions });
  test.heartbeat({ memberId: "b", memberEpoch: 3, instanceId: "i" });
  return test;
}

const partitionsOf = (test: TestConsumerGroups, memberId: string) =>
  [...test.group().requireMember(memberId).assigned.get(test.topicId("topic"))!.keys()].sort();

function outcome(run: () => unknown): "ok" | ErrorName {
  try {
    run();
    return "ok";
  } catch (error) {
    if (error instanceof KafkaError) return error.errorName;
    throw error;
  }
}

function commit(test: TestConsumerGroups, fields: Partial<CommitOrigin>) {
  return test.group().checkOffsetCommit({
    memberId: "a",
    instanceId: null,
    generationOrEpoch: 3,
    isTransactional: false,
    version: 9,
    ...fields,
  });
}

Deno.test("consumer group: a member can commit any partition with its current epoch", () => {
  const test = withMembers();
  commit(test, {})("any", ZERO_UUID, 99);
});

Deno.test("consumer group: rejects commits with a newer epoch or from an unknown member", () => {
  const test = withMembers();
  assertEquals(outcome(() => commit(test, { generationOrEpoch: 4 })), "STALE_MEMBER_EPOCH");
  assertEquals(outcome(() => commit(test, { memberId: "x" })), "UNKNOWN_MEMBER_ID");
  assertEquals(
    outcome(() => commit(test, { generationOrEpoch: -1, memberId: "" })),
    "UNKNOWN_MEMBER_ID",
  );
});

Deno.test("consumer group: an older epoch can commit partitions that the member has owned since then (KIP-1251)", () => {
  const test = withMembers();
  const topicId = test.topicId("topic");
  const [retained] = partitionsOf(test, "a");
  const [moved] = partitionsOf(test, "b");
  const check = commit(test, { generationOrEpoch: 2 });
  check("topic", topicId, retained);
  assertEquals(outcome(() => check("topic", topicId, moved)), "STALE_MEMBER_EPOCH");
  assertEquals(outcome(() => check("topic", ZERO_UUID, retained)), "STALE_MEMBER_EPOCH");
  const late = commit(test, { memberId: "b", generationOrEpoch: 2 });
  assertEquals(outcome(() => late("topic", topicId, moved)), "STALE_MEMBER_EPOCH");
  const tooOld = commit(test, { generationOrEpoch: 1 });
  assertEquals(outcome(() => tooOld("topic", topicId, retained)), "STALE_MEMBER_EPOCH");
});

Deno.test("consumer group: partitions pending revocation can be committed", () => {
  const test = new TestConsumerGroups({ "group.consumer.assignment.interval.ms": "0" });
  test.setTopic("topic", 2);
  test.join("a");
  test.join("b");
  test.heartbeat({ memberId: "a", memberEpoch: 2 });
  const check = commit(test, { generationOrEpoch: 1 });
  const topicId = test.topicId("topic");
  assertEquals(outcome(() => check("topic", topicId, 0)), "STALE_MEMBER_EPOCH");
  commit(test, { generationOrEpoch: 2 })("topic", topicId, 0);
  commit(test, { generationOrEpoch: 2 })("topic", topicId, 1);
});

Deno.test("consumer group: non-transactional commits require version 9 or later", () => {
  const test = withMembers();
  assertEquals(outcome(() => commit(test, { version: 8 })), "UNSUPPORTED_VERSION");
  assertEquals(outcome(() => commit(test, { version: 8, isTransactional: true })), "ok");
});

Deno.test("consumer group: non-member commits require an empty group or a transaction without member information", () => {
  const test = withMembers();
  const nonMember = { memberId: "", generationOrEpoch: -1 };
  assertEquals(outcome(() => commit(test, { ...nonMember, isTransactional: true })), "ok");
  assertEquals(
    outcome(() => commit(test, { ...nonMember, isTransactional: true, instanceId: "i" })),
    "UNKNOWN_MEMBER_ID",
  );
  test.heartbeat({ memberId: "a", memberEpoch: -1 });
  test.heartbeat({ memberId: "b", memberEpoch: -1, instanceId: "i" });
  assertEquals(outcome(() => commit(test, nonMember)), "ok");
  assertEquals(outcome(() => commit(test, { memberId: "a" })), "UNKNOWN_MEMBER_ID");
});

Deno.test("consumer group: an offset fetch requires the current member epoch or no member ID", () => {
  const test = withMembers();
  const fetch = (memberId: string | null, memberEpoch: number) =>
    outcome(() => test.group().checkOffsetFetch(memberId, memberEpoch));
  assertEquals(fetch(null, -1), "ok");
  assertEquals(fetch("a", 3), "ok");
  assertEquals(fetch("a", 2), "STALE_MEMBER_EPOCH");
  assertEquals(fetch("a", -1), "STALE_MEMBER_EPOCH");
  assertEquals(fetch("x", 3), "UNKNOWN_MEMBER_ID");
  assertEquals(fetch(null, 3), "UNKNOWN_MEMBER_ID");
});

Deno.test("consumer group: only offsets of unsubscribed topics expire", () => {
  const test = withMembers();
  const expiry = test.group().offsetExpiry();
  assertEquals(expiry.baseMs(17), 17);
  assertEquals(["topic", "missing", "other"].map(expiry.retains), [true, true, false]);
});

Deno.test("consumer group: can be deleted only if empty, and its tombstones remove all its state", () => {
  const test = withMembers();
  assertEquals(outcome(() => test.group().checkDelete()), "NON_EMPTY_GROUP");
  test.group().checkOffsetDelete();
  test.runtime.run({ records: test.group().tombstones(), response: undefined });
  assertEquals(test.store.size, 0);
  test.restart();
  assertEquals(test.store.size, 0);
});

Deno.test("consumer group: is listed with its type and state", () => {
  const test = withMembers();
  const listed = { groupId: GROUP_ID, protocolType: "consumer", groupType: "consumer" };
  assertEquals(test.group().asListed(), { ...listed, groupState: "Stable" });
  test.heartbeat({ memberId: "a", memberEpoch: -1 });
  assertEquals(test.group().asListed(), { ...listed, groupState: "Assigning" });
  test.heartbeat({ memberId: "b", memberEpoch: -1, instanceId: "i" });
  assertEquals(test.group().asListed(), { ...listed, groupState: "Empty" });
});

Deno.test("ConsumerGroupDescribe: returns current and target assignments", () => {
  const test = withMembers();
  test.join("c");
  const described = test.groups.describe(GROUP_ID);
  assertEquals(described.groupState, "Reconciling");
  assertEquals([described.groupEpoch, described.assignmentEpoch], [4, 4]);
  assertEquals(described.assignorName, "uniform");
  assertEquals(described.errorCode ?? 0, 0);
  const [a, b] = described.members!;
  assertEquals(a, {
    memberId: "a",
    instanceId: null,
    rackId: "rack",
    memberEpoch: 3,
    clientId: "client",
    clientHost: "/127.0.0.1",
    subscribedTopicNames: ["missing", "topic"],
    subscribedTopicRegex: "",
    assignment: a.assignment,
    targetAssignment: a.targetAssignment,
    memberType: 1,
  });
  assertEquals(b.instanceId, "i");
  const [topic] = a.assignment!.topicPartitions!;
  assertEquals([topic.topicId, topic.topicName], [test.topicId("topic"), "topic"]);
  assertEquals(topic.partitions!.length, 2);
});

Deno.test("ConsumerGroupDescribe: omits deleted topics", () => {
  const test = withMembers();
  test.deleteTopic("topic");
  const [a] = test.groups.describe(GROUP_ID).members!;
  assertEquals([a.assignment, a.targetAssignment], [{ topicPartitions: [] }, {
    topicPartitions: [],
  }]);
});

Deno.test("ConsumerGroupDescribe: returns GROUP_ID_NOT_FOUND for an unknown group", () => {
  const { groupId, errorCode } = new TestConsumerGroups().groups.describe("none");
  assertEquals([groupId, errorCode], ["none", 69]);
});

Deno.test("consumer group: requireMember() throws UNKNOWN_MEMBER_ID for an unknown member", () => {
  const test = withMembers();
  assertEquals(test.group().requireMember("a").memberId, "a");
  const error = assertThrows(() => test.group().requireMember("x"), KafkaError);
  assertEquals(error.errorName, "UNKNOWN_MEMBER_ID");
});
