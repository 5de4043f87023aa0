import { assertEquals, assertNotEquals } from "../../../lib/testing/assert.ts";
import { groupRecords } from "../../../protocol/group_records/mod.ts";
import { assignedIn, GROUP_ID, TestConsumerGroups } from "../../testing/test_consumer_groups.ts";

function withMember(): TestConsumerGroups {
  const test = new TestConsumerGroups({ "group.consumer.assignment.interval.ms": "0" });
  test.setTopic("topic", 2);
  test.setTopic("other", 1);
  test.join("a");
  return test;
}

Deno.test("metadata change: new partitions are assigned on the next heartbeat", () => {
  const test = withMember();
  test.setTopic("topic", 4);
  const response = test.heartbeat({ memberId: "a", memberEpoch: 2 });
  assertEquals(response.memberEpoch, 3);
  assertEquals(assignedIn(response), { [test.topicId("topic")]: [0, 1, 2, 3] });
});

Deno.test("metadata change: a topic created after the subscription is assigned", () => {
  const test = withMember();
  test.heartbeat({ memberId: "a", memberEpoch: 2, subscribedTopicNames: ["topic", "later"] });
  test.setTopic("later", 1);
  const response = test.heartbeat({ memberId: "a", memberEpoch: 3 });
  assertEquals(Object.keys(assignedIn(response)!).length, 2);
});

Deno.test("metadata change: partitions of a deleted topic are revoked", () => {
  const test = withMember();
  const topicId = test.topicId("topic");
  test.deleteTopic("topic");
  const response = test.heartbeat({ memberId: "a", memberEpoch: 2 });
  assertEquals(assignedIn(response), {});
  assertEquals(response.memberEpoch, 2);
  assertEquals(test.group().requireMember("a").pendingRevocation.has(topicId), true);
  const next = test.heartbeat({ memberId: "a", memberEpoch: 2, topicPartitions: [] });
  assertEquals(next.memberEpoch, 3);
  assertEquals(test.group().state, "Stable");
});

Deno.test("metadata change: a re-created topic is assigned under its new ID", () => {
  const test = withMember();
  test.deleteTopic("topic");
  test.setTopic("topic", 1);
  test.heartbeat({ memberId: "a", memberEpoch: 2 });
  const response = test.heartbeat({ memberId: "a", memberEpoch: 2, topicPartitions: [] });
  assertEquals(assignedIn(response), { [test.topicId("topic")]: [0] });
});

Deno.test("metadata change: unsubscribed topics do not affect the group", () => {
  const test = withMember();
  test.setTopic("other", 5);
  test.deleteTopic("other");
  const records = test.runtime.records.length;
  assertEquals(test.heartbeat({ memberId: "a", memberEpoch: 2 }).memberEpoch, 2);
  assertEquals(test.runtime.records.length, records);
});

Deno.test("metadata change: the epoch is not bumped if partitions and racks are unchanged", () => {
  const test = withMember();
  test.setTopic("topic", 2);
  assertEquals(test.heartbeat({ memberId: "a", memberEpoch: 2 }).memberEpoch, 2);
  assertEquals(test.group().groupEpoch, 2);
});

Deno.test("metadata change: different replica racks bump the epoch", () => {
  const test = withMember();
  const before = test.group().metadataHash;
  test.setRacks("r0", "r1");
  test.setTopic("topic", 2);
  assertEquals(test.heartbeat({ memberId: "a", memberEpoch: 2 }).memberEpoch, 3);
  assertNotEquals(test.group().metadataHash, before);
});

Deno.test("metadata change: the next refresh deletes a legacy Kafka 4.0 partition metadata record", () => {
  const test = withMember();
  test.heartbeat({ memberId: "a", memberEpoch: 2 });
  const key = { groupId: GROUP_ID };
  const old = groupRecords.record("ConsumerGroupPartitionMetadata", key, { topics: [] });
  test.runtime.run({ records: [old], response: undefined });
  test.heartbeat({ memberId: "a", memberEpoch: 2 });
  assertEquals(test.group().hasPartitionMetadataRecord, true);
  test.setTopic("topic", 2);
  test.heartbeat({ memberId: "a", memberEpoch: 2 });
  const last = test.runtime.records.at(-1)!;
  assertEquals([last.type, last.value], ["ConsumerGroupPartitionMetadata", null]);
  assertEquals(test.group().hasPartitionMetadataRecord, false);
});
