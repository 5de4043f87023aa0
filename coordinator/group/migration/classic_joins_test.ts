import { assert, assertEquals, assertNotEquals } from "../../../lib/testing/assert.ts";
import { ErrorCode, KafkaError } from "../../../protocol/errors.ts";
import { ClassicClient } from "../../testing/classic_client.ts";
import { GROUP_ID } from "../../testing/test_consumer_groups.ts";
import { sameAssignmentState, sameMetadata } from "../consumer/member.ts";
import { acknowledge, assignedTo, errorOf, mixedGroup, testGroups } from "./testing/groups.ts";

/** Creates a group with one consumer that owns the whole topic. */
function oneConsumer(config: Readonly<Record<string, string>> = {}) {
  const test = testGroups(config);
  test.join("consumer");
  return test;
}

Deno.test("classic join: responds immediately, with the member epoch as the generation", () => {
  const test = oneConsumer();
  const classic = new ClassicClient(test, { memberId: "classic", protocols: ["range", "sticky"] });
  assertEquals(classic.joined(), {
    errorCode: ErrorCode.NONE,
    memberId: "classic",
    generationId: 3,
    protocolType: "consumer",
    protocolName: "range",
  });
  const member = test.group().requireMember("classic");
  assertEquals(member.memberEpoch, 3);
  assertEquals(member.clientId, "classic");
  assertEquals(member.subscribedTopicNames, new Set(["topic"]));
  assertEquals(member.rebalanceTimeoutMs, 60_000);
  assertEquals(member.classic!.sessionTimeoutMs, 10_000);
  assertEquals(test.group().groupEpoch, 3);
});

Deno.test("classic join: the member gets partitions only after the consumer revokes them", () => {
  const test = oneConsumer();
  const classic = new ClassicClient(test);
  classic.joined();
  assertEquals(classic.synced(), {});
  assertEquals(classic.heartbeat(), "NONE");
  acknowledge(test, "consumer", [0, 1, 2, 3]);
  assertEquals(classic.heartbeat(), "NONE");
  acknowledge(test, "consumer", assignedTo(test, "consumer"));
  assertEquals(classic.heartbeat(), "REBALANCE_IN_PROGRESS");
  classic.joined();
  assertEquals(classic.synced().topic.length, 2);
  assertEquals(classic.heartbeat(), "NONE");
  assertEquals(test.group().state, "Stable");
});

Deno.test("classic join: the member keeps its epoch until it acknowledges the revocation", () => {
  const test = testGroups();
  const classic = mixedGroup(test);
  const { generation } = classic;
  test.join("another");
  assertEquals(classic.heartbeat(), "REBALANCE_IN_PROGRESS");
  const previouslyOwned = { ...classic.owned };
  assertEquals(classic.joined().generationId, generation);
  assert(classic.synced().topic.length < previouslyOwned.topic.length);
  assertEquals(classic.heartbeat(), "REBALANCE_IN_PROGRESS");
  assertEquals(classic.joined().generationId, generation + 1);
  assertEquals(classic.heartbeat(), "NONE");
});

Deno.test("classic join: a dynamic member must first get an ID from version 4", () => {
  const test = oneConsumer();
  const joinCall = new ClassicClient(test).sendJoin();
  assertEquals(joinCall.response.errorCode, ErrorCode.MEMBER_ID_REQUIRED);
  assertNotEquals(joinCall.response.memberId, "");
  assertEquals(test.group().memberCount, 1);
  const old = new ClassicClient(test, { joinVersion: 3 });
  assertEquals(old.sendJoin().response.errorCode, ErrorCode.NONE);
  assertEquals(test.group().memberCount, 2);
});

Deno.test("classic join: a dynamic member can use any ID, even a consumer's", () => {
  const test = testGroups();
  test.join("consumer");
  test.join("another");
  const classic = new ClassicClient(test, { memberId: "consumer" });
  classic.joined();
  assertEquals(test.group().memberCount, 2);
  assertEquals(test.group().classicMemberCount, 1);
  assertEquals(classic.heartbeat(), "NONE");
});

Deno.test("classic join: is rejected only under the DISABLED migration policy", () => {
  for (const [policy, error] of [["UPGRADE", null], ["DOWNGRADE", null], ["DISABLED", ""]]) {
    const test = oneConsumer({ "group.consumer.migration.policy": policy! });
    const join = () => new ClassicClient(test).joined();
    if (error === null) join();
    else assertEquals(errorOf(join), "INCONSISTENT_GROUP_PROTOCOL");
  }
});

Deno.test("classic join: converts an empty consumer group to a classic group under any policy", () => {
  const test = oneConsumer({ "group.consumer.migration.policy": "DISABLED" });
  test.heartbeat({ memberId: "consumer", memberEpoch: -1 });
  const classic = new ClassicClient(test);
  const joinCall = classic.join();
  test.advance(0);
  assertEquals(classic.adopt(joinCall.response).leader, classic.memberId);
  assertEquals(test.classicGroup().memberCount, 1);
  test.restart();
  assertEquals(test.classicGroup().groupId, GROUP_ID);
});

Deno.test("classic join: requires the consumer protocol type and a protocol that all classic members support", () => {
  const test = oneConsumer();
  const client = () =>
    new ClassicClient(test, { memberId: "incompatible", protocols: ["range", "mine"] });
  const otherType = { protocolType: "connect" };
  assertEquals(errorOf(() => client().joined(otherType)), "INCONSISTENT_GROUP_PROTOCOL");
  const none = { protocols: [] };
  assertEquals(errorOf(() => client().joined(none)), "INCONSISTENT_GROUP_PROTOCOL");
  new ClassicClient(test, { memberId: "first", protocols: ["mine", "sticky"] }).joined();
  const sticky = new ClassicClient(test, { memberId: "second", protocols: ["sticky", "other"] });
  sticky.joined();
  assertEquals(errorOf(() => client().joined()), "INCONSISTENT_GROUP_PROTOCOL");
  assertEquals(test.group().memberCount, 3);
});

Deno.test("classic join: a full group rejects new members", () => {
  const test = oneConsumer({ "group.consumer.max.size": "2" });
  const first = new ClassicClient(test);
  first.joined();
  assertEquals(errorOf(() => new ClassicClient(test).joined()), "GROUP_MAX_SIZE_REACHED");
  assertEquals(first.joined().errorCode, ErrorCode.NONE);
});

Deno.test("classic join: a malformed subscription fails with INCONSISTENT_GROUP_PROTOCOL", () => {
  const test = oneConsumer();
  const protocols = [{ name: "range", metadata: new Uint8Array([0]) }];
  const join = () => new ClassicClient(test, { memberId: "malformed" }).joined({ protocols });
  assertEquals(errorOf(join), "INCONSISTENT_GROUP_PROTOCOL");
  assertEquals(test.group().memberCount, 1);
});

Deno.test("classic join: reads the known fields of a newer subscription version", () => {
  const test = oneConsumer();
  const metadata = new Uint8Array([
    0,
    99,
    0,
    0,
    0,
    0,
    255,
    255,
    255,
    255,
    0,
    0,
    0,
    0,
    0,
    0,
    0,
    9,
    0,
    1,
    114,
    7,
  ]);
  const protocols = [{ name: "range", metadata }];
  new ClassicClient(test, { memberId: "newer" }).joined({ protocols });
  assertEquals(test.group().requireMember("newer").rackId, "r");
});

Deno.test("classic join: a static member rejoins with a new ID and keeps its assignment", () => {
  const test = oneConsumer();
  const first = new ClassicClient(test, { instanceId: "i" });
  first.joined();
  acknowledge(test, "consumer", [0, 1, 2, 3]);
  acknowledge(test, "consumer", assignedTo(test, "consumer"));
  first.joined();
  const assignment = first.synced();
  const { groupEpoch } = test.group();
  const second = new ClassicClient(test, { instanceId: "i" });
  second.joined();
  assertNotEquals(second.memberId, first.memberId);
  assertEquals(second.synced(), assignment);
  assertEquals(test.group().groupEpoch, groupEpoch);
  assertEquals(first.heartbeat(), "FENCED_INSTANCE_ID");
});

Deno.test("classic join: a static member's ID must match its instance ID", () => {
  const test = oneConsumer();
  const unknownMember = new ClassicClient(test, { instanceId: "i", memberId: "unknown" });
  assertEquals(errorOf(() => unknownMember.joined()), "UNKNOWN_MEMBER_ID");
  const first = new ClassicClient(test, { instanceId: "i" });
  first.joined();
  assertEquals(first.joined().errorCode, ErrorCode.NONE);
  assertEquals(errorOf(() => unknownMember.joined()), "FENCED_INSTANCE_ID");
});

Deno.test("classic join: a consumer can replace a static classic member that has not left", () => {
  const test = oneConsumer();
  const classic = new ClassicClient(test, { instanceId: "i" });
  classic.joined();
  test.join("replacement", { instanceId: "i" });
  assertEquals(test.group().staticMember("i")!.memberId, "replacement");
  assertEquals(test.group().classicMemberCount, 0);
  assertEquals(classic.heartbeat(), "FENCED_INSTANCE_ID");
});

Deno.test("classic join: a changed subscription triggers a rebalance", () => {
  const test = testGroups();
  const classic = mixedGroup(test);
  test.setTopic("other", 2);
  const { groupEpoch } = test.group();
  const other = new ClassicClient(test, { memberId: classic.memberId, topics: ["other"] });
  other.joined();
  assertEquals(test.group().groupEpoch, groupEpoch + 1);
  assertEquals(other.synced(), { other: [0, 1] });
});

Deno.test("classic join: replacing a member with a pattern subscription deletes the pattern", () => {
  const test = oneConsumer();
  test.join("matcher", {
    instanceId: "i",
    subscribedTopicNames: [],
    subscribedTopicRegex: "t.*",
  });
  test.advance(0);
  assertEquals(test.group().subscriptions.resolvedPatterns.size, 1);
  new ClassicClient(test, { instanceId: "i" }).joined();
  assertEquals(test.group().subscriptions.resolvedPatterns.size, 0);
});

Deno.test("classic join: fails and adds no member if its records are rejected", () => {
  const test = oneConsumer();
  const classic = new ClassicClient(test, { memberId: "classic" });
  test.runtime.rejectNext = new KafkaError("RECORD_LIST_TOO_LARGE");
  assertEquals(errorOf(() => classic.joined()), "RECORD_LIST_TOO_LARGE");
  assertEquals(test.group().memberCount, 1);
});

Deno.test("classic join: responds and starts the timeouts when its records are committed", () => {
  const test = oneConsumer();
  test.runtime.holdCommits = true;
  const joinCall = new ClassicClient(test, { memberId: "classic" }).sendJoin();
  assertEquals(joinCall.isWaiting, true);
  const timers = test.runtime.context.timers.size;
  test.runtime.commit();
  assertEquals(joinCall.response.errorCode, ErrorCode.NONE);
  assertEquals(test.runtime.context.timers.size, timers + 2);
});

Deno.test("classic join: classic members are restored by replay", () => {
  const test = testGroups();
  mixedGroup(test, { instanceId: "i", rackId: "r" });
  const before = test.groups.describe(GROUP_ID);
  const member = test.group().staticMember("i")!;
  test.restart();
  assertEquals(test.groups.describe(GROUP_ID), before);
  const loaded = test.group().staticMember("i")!;
  assert(sameMetadata(loaded, member) && sameAssignmentState(loaded, member));
});
