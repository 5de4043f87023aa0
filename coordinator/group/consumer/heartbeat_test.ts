import { assertEquals, assertThrows } from "../../../lib/testing/assert.ts";
import { type ErrorName, KafkaError } from "../../../protocol/errors.ts";
import { isUuid } from "../../../protocol/codec/uuid.ts";
import { assignedIn, GROUP_ID, TestConsumerGroups } from "../../testing/test_consumer_groups.ts";

const errorOf = (run: () => unknown): ErrorName => assertThrows(run, KafkaError).errorName;

/** Creates a coordinator with one topic. */
function withTopic(partitions = 3, config: Record<string, string> = {}): TestConsumerGroups {
  const test = new TestConsumerGroups({ "group.consumer.assignment.interval.ms": "0", ...config });
  test.setTopic("topic", partitions);
  return test;
}

const typesSince = (test: TestConsumerGroups, from: number) =>
  test.runtime.records.slice(from).map(({ type }) => type.replace("ConsumerGroup", ""));

Deno.test("heartbeat: the first member creates the group and gets all partitions at epoch 2", () => {
  const test = withTopic();
  const response = test.join("a");
  assertEquals(response.memberId, "a");
  assertEquals(response.memberEpoch, 2);
  assertEquals(response.heartbeatIntervalMs, 5000);
  assertEquals(assignedIn(response), { [test.topicId("topic")]: [0, 1, 2] });
  assertEquals(typesSince(test, 0), [
    "MemberMetadata",
    "Metadata",
    "TargetAssignmentMember",
    "TargetAssignmentMetadata",
    "CurrentMemberAssignment",
  ]);
  assertEquals(test.group().state, "Stable");
});

Deno.test("heartbeat: generates an ID for a member without one", () => {
  const test = withTopic();
  const { memberId } = test.join("");
  assertEquals(isUuid(memberId!), true);
  assertEquals([...test.group().members.keys()], [memberId]);
});

Deno.test("heartbeat: an unchanged member writes no records and gets no assignment", () => {
  const test = withTopic();
  test.join("a");
  const records = test.runtime.records.length;
  const response = test.heartbeat({ memberId: "a", memberEpoch: 2 });
  assertEquals(response.assignment, null);
  assertEquals(response.memberEpoch, 2);
  assertEquals(test.runtime.records.length, records);
});

Deno.test("heartbeat: a full request returns the full assignment", () => {
  const test = withTopic();
  test.join("a");
  const all = { memberId: "a", memberEpoch: 2, rebalanceTimeoutMs: 60_000, topicPartitions: [] };
  const response = test.heartbeat({ ...all, subscribedTopicNames: ["topic"] });
  assertEquals(assignedIn(response), { [test.topicId("topic")]: [0, 1, 2] });
  assertEquals(test.heartbeat(all).assignment, null);
});

Deno.test("heartbeat: a rejoining member keeps and receives its assignment", () => {
  const test = withTopic();
  test.join("a");
  const response = test.join("a");
  assertEquals(response.memberEpoch, 2);
  assertEquals(assignedIn(response), { [test.topicId("topic")]: [0, 1, 2] });
});

Deno.test("heartbeat: a nonzero epoch for an unknown group fails with GROUP_ID_NOT_FOUND", () => {
  const test = withTopic();
  for (const memberEpoch of [1, -1, -2]) {
    assertEquals(
      errorOf(() => test.heartbeat({ memberId: "a", memberEpoch, instanceId: "i" })),
      "GROUP_ID_NOT_FOUND",
    );
  }
});

Deno.test("heartbeat: an unknown member fails with UNKNOWN_MEMBER_ID, even when leaving", () => {
  const test = withTopic();
  test.join("a");
  for (const memberEpoch of [2, -1]) {
    assertEquals(
      errorOf(() => test.heartbeat({ memberId: "b", memberEpoch })),
      "UNKNOWN_MEMBER_ID",
    );
  }
});

Deno.test("heartbeat: fences an epoch that is newer than the current one or older than the previous one", () => {
  const test = withTopic();
  const heartbeat = (memberEpoch: number, names: string[] | null = null) =>
    test.heartbeat({
      memberId: "a",
      memberEpoch,
      topicPartitions: [],
      subscribedTopicNames: names,
    }).memberEpoch;
  test.join("a");
  assertEquals(heartbeat(2, ["other"]), 3);
  assertEquals(heartbeat(3, ["topic"]), 4);
  for (const epoch of [5, 2, 1]) {
    assertEquals(errorOf(() => heartbeat(epoch)), "FENCED_MEMBER_EPOCH", `${epoch}`);
  }
  assertEquals(heartbeat(3), 4);
});

Deno.test("heartbeat: accepts the previous epoch if the member owns a subset of its assignment", () => {
  const test = withTopic();
  const topicId = test.topicId("topic");
  test.join("a");
  test.setTopic("topic", 4);
  assertEquals(test.heartbeat({ memberId: "a", memberEpoch: 2 }).memberEpoch, 3);
  const withPreviousEpoch = (partitions: number[] | null) =>
    test.heartbeat({
      memberId: "a",
      memberEpoch: 2,
      topicPartitions: partitions === null ? null : [{ topicId, partitions }],
    });
  assertEquals(withPreviousEpoch([0, 1, 2]).memberEpoch, 3);
  assertEquals(errorOf(() => withPreviousEpoch([0, 9])), "FENCED_MEMBER_EPOCH");
  assertEquals(errorOf(() => withPreviousEpoch(null)), "FENCED_MEMBER_EPOCH");
});

Deno.test("heartbeat: a full group rejects new members but serves existing ones", () => {
  const test = withTopic(3, { "group.consumer.max.size": "2" });
  test.join("a");
  test.join("b");
  assertEquals(errorOf(() => test.join("c")), "GROUP_MAX_SIZE_REACHED");
  assertEquals(errorOf(() => test.join("")), "GROUP_MAX_SIZE_REACHED");
  test.join("b");
  assertEquals(test.group().memberCount, 2);
});

Deno.test("heartbeat: the last member leaving bumps the epoch and empties the group", () => {
  const test = withTopic();
  test.join("a");
  const before = test.runtime.records.length;
  const response = test.heartbeat({ memberId: "a", memberEpoch: -1 });
  assertEquals(response, { memberId: "a", memberEpoch: -1 });
  assertEquals(typesSince(test, before), [
    "CurrentMemberAssignment",
    "TargetAssignmentMember",
    "MemberMetadata",
    "Metadata",
    "TargetAssignmentMetadata",
  ]);
  assertEquals(test.group().state, "Empty");
  assertEquals(test.group().groupEpoch, 3);
  assertEquals(test.group().metadataHash, 0n);
});

Deno.test("heartbeat: a changed client ID is persisted without a rebalance", () => {
  const test = withTopic();
  test.join("a");
  const before = test.runtime.records.length;
  test.heartbeat({ memberId: "a", memberEpoch: 2 }, { clientId: "other" });
  assertEquals(typesSince(test, before), ["MemberMetadata"]);
  assertEquals(test.group().requireMember("a").clientId, "other");
  assertEquals(test.group().groupEpoch, 2);
});

Deno.test("heartbeat: omitted fields keep their values", () => {
  const test = withTopic();
  test.join("a", { rackId: "r", serverAssignor: "range", rebalanceTimeoutMs: 7 });
  test.heartbeat({ memberId: "a", memberEpoch: 2 });
  const member = test.group().requireMember("a");
  assertEquals(
    [member.rackId, member.serverAssignor, member.rebalanceTimeoutMs],
    ["r", "range", 7],
  );
  assertEquals([...member.subscribedTopicNames], ["topic"]);
});

Deno.test("heartbeat: the returned interval follows the group config", () => {
  const test = withTopic();
  test.setGroupConfigs(GROUP_ID, { "consumer.heartbeat.interval.ms": "7000" });
  assertEquals(test.join("a").heartbeatIntervalMs, 7000);
});

Deno.test("heartbeat: rejected records leave the group unchanged", () => {
  const test = withTopic();
  test.join("a");
  test.runtime.rejectNext = new KafkaError("RECORD_LIST_TOO_LARGE");
  assertEquals(errorOf(() => test.join("b")), "RECORD_LIST_TOO_LARGE");
  assertEquals(test.group().memberCount, 1);
  assertEquals(test.group().groupEpoch, 2);
  assertEquals(test.heartbeat({ memberId: "a", memberEpoch: 2 }).memberEpoch, 2);
});

Deno.test("heartbeat: repeats a metadata refresh whose records were rejected", () => {
  const test = withTopic();
  test.join("a");
  test.setTopic("topic", 5);
  test.runtime.rejectNext = new KafkaError("RECORD_LIST_TOO_LARGE");
  assertThrows(() => test.heartbeat({ memberId: "a", memberEpoch: 2 }), KafkaError);
  const response = test.heartbeat({ memberId: "a", memberEpoch: 2 });
  assertEquals(assignedIn(response), { [test.topicId("topic")]: [0, 1, 2, 3, 4] });
});
