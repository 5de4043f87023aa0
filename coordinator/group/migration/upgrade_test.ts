import { assertEquals } from "../../../lib/testing/assert.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { assignmentBytes, ClassicClient } from "../../testing/classic_client.ts";
import { assignedIn, GROUP_ID } from "../../testing/test_consumer_groups.ts";
import { acknowledge, assignedTo, classicGroup, errorOf, testGroups } from "./testing/groups.ts";

Deno.test("upgrade: the first consumer converts a non-empty classic group", () => {
  const test = testGroups();
  const [a, b] = classicGroup(test, {}, {});
  const { generation } = test.classicGroup();
  const response = test.join("consumer");
  assertEquals(test.group().groupEpoch, generation + 1);
  assertEquals(test.group().memberCount, 3);
  assertEquals(test.group().classicMemberCount, 2);
  assertEquals(assignedTo(test, a.memberId), [0, 1]);
  assertEquals(assignedTo(test, b.memberId), [2, 3]);
  assertEquals(response.memberEpoch, generation + 1);
  assertEquals(assignedIn(response), {});
});

Deno.test("upgrade: members keep their JoinGroup settings", () => {
  const test = testGroups();
  const traits = { instanceId: "i", rackId: "r", sessionTimeoutMs: 7000, rebalanceTimeoutMs: 9000 };
  const [a] = classicGroup(test, { ...traits, protocols: ["range", "roundrobin"] });
  test.join("consumer");
  const { generation } = a;
  const member = test.group().requireMember(a.memberId);
  assertEquals(member.instanceId, "i");
  assertEquals(member.rackId, "r");
  assertEquals(member.clientId, "classic");
  assertEquals(member.rebalanceTimeoutMs, 9000);
  assertEquals(member.subscribedTopicNames, new Set(["topic"]));
  assertEquals(member.classic!.sessionTimeoutMs, 7000);
  const names = member.classic!.supportedProtocols.map(({ name }) => name);
  assertEquals(names, ["range", "roundrobin"]);
  assertEquals([member.memberEpoch, member.previousMemberEpoch], [generation, generation]);
  const epochs = [...member.assigned.get(test.topicId("topic"))!.values()];
  assertEquals(new Set(epochs), new Set([generation]));
});

Deno.test("upgrade: the group is restored by replay", () => {
  const test = testGroups();
  classicGroup(test, {}, { instanceId: "i" });
  test.join("consumer");
  const before = test.groups.describe(GROUP_ID);
  test.restart();
  assertEquals(test.groups.describe(GROUP_ID), before);
  test.compact();
  test.restart();
  assertEquals(test.groups.describe(GROUP_ID), before);
});

Deno.test("upgrade: rejected records leave the classic group unchanged", () => {
  const test = testGroups();
  const [a] = classicGroup(test, {});
  test.runtime.rejectNext = new KafkaError("RECORD_LIST_TOO_LARGE");
  errorOf(() => test.join("consumer"));
  assertEquals(test.classicGroup().memberCount, 1);
  assertEquals(a.heartbeat(), "NONE");
  test.advance(9999);
  assertEquals(test.classicGroup().memberCount, 1);
});

Deno.test("upgrade: pending joins fail with REBALANCE_IN_PROGRESS", () => {
  const test = testGroups({ "group.initial.rebalance.delay.ms": "0" });
  const [a, b] = classicGroup(test, {}, {});
  const joining = a.join();
  assertEquals(joining.isWaiting, true);
  test.join("consumer");
  assertEquals(joining.response.errorCode, 27);
  assertEquals(b.heartbeat(), "REBALANCE_IN_PROGRESS");
});

Deno.test("upgrade: pending syncs fail with REBALANCE_IN_PROGRESS", () => {
  const test = testGroups();
  const a = new ClassicClient(test);
  const b = new ClassicClient(test);
  const joins = [a.join(), b.join()];
  test.advance(0);
  a.adopt(joins[0].response);
  b.adopt(joins[1].response);
  const waiting = b.sync();
  test.join("consumer");
  assertEquals(waiting.response.errorCode, 27);
  assertEquals(assignedTo(test, a.memberId), []);
  assertEquals(errorOf(() => a.sync()), "REBALANCE_IN_PROGRESS");
});

Deno.test("upgrade: each classic member expires after its own session timeout", () => {
  const test = testGroups();
  classicGroup(test, { sessionTimeoutMs: 6000 }, { sessionTimeoutMs: 20_000 });
  test.join("consumer");
  test.advance(5999);
  assertEquals(test.group().memberCount, 3);
  test.advance(1);
  assertEquals(test.group().memberCount, 2);
});

Deno.test("upgrade: the classic group's timers have no effect afterward", () => {
  const test = testGroups();
  const [a] = classicGroup(test, {}, {});
  a.join(); // Starts the one-minute join timeout for the other member.
  test.join("consumer");
  const tick = () => {
    test.advance(1000);
    acknowledge(test, "consumer", assignedTo(test, "consumer"));
  };
  for (let second = 0; second < 70; second++) tick();
  assertEquals([...test.group().members.keys()], ["consumer"]);
  assertEquals(test.runtime.context.timers.size, 1);
});

for (const policy of ["DISABLED", "DOWNGRADE"]) {
  Deno.test(`upgrade: is rejected for a non-empty group under policy ${policy}`, () => {
    const test = testGroups({ "group.consumer.migration.policy": policy });
    const [a] = classicGroup(test, {});
    assertEquals(errorOf(() => test.join("consumer")), "GROUP_ID_NOT_FOUND");
    assertEquals(a.heartbeat(), "NONE");
  });
}

Deno.test("upgrade: an empty classic group is replaced under any policy", () => {
  const test = testGroups({ "group.consumer.migration.policy": "DISABLED" });
  const [a] = classicGroup(test, {});
  a.leave();
  assertEquals(test.classicGroup().isEmpty, true);
  test.join("consumer");
  assertEquals([...test.group().members.keys()], ["consumer"]);
  test.restart();
  assertEquals([...test.group().members.keys()], ["consumer"]);
});

Deno.test("upgrade: only a joining heartbeat triggers it", () => {
  const test = testGroups();
  classicGroup(test, {});
  const later = { memberId: "consumer", memberEpoch: 1 };
  assertEquals(errorOf(() => test.heartbeat(later)), "GROUP_ID_NOT_FOUND");
  const leaving = { memberId: "consumer", memberEpoch: -1 };
  assertEquals(errorOf(() => test.heartbeat(leaving)), "GROUP_ID_NOT_FOUND");
});

Deno.test("upgrade: is rejected for other protocol types", () => {
  const test = testGroups();
  const connector = new ClassicClient(test);
  connector.join({ protocolType: "connect" });
  test.advance(0);
  assertEquals(errorOf(() => test.join("consumer")), "GROUP_ID_NOT_FOUND");
});

Deno.test("upgrade: is rejected if the group exceeds group.consumer.max.size", () => {
  const test = testGroups({ "group.consumer.max.size": "1" });
  classicGroup(test, {}, {});
  assertEquals(errorOf(() => test.join("consumer")), "GROUP_ID_NOT_FOUND");
});

Deno.test("upgrade: a full group rejects the consumer and stays classic", () => {
  const test = testGroups({ "group.consumer.max.size": "2" });
  classicGroup(test, {}, {});
  assertEquals(errorOf(() => test.join("consumer")), "GROUP_MAX_SIZE_REACHED");
  assertEquals(test.classicGroup().memberCount, 2);
});

Deno.test("upgrade: fails during the initial rebalance because no protocol is selected", () => {
  const test = testGroups({ "group.initial.rebalance.delay.ms": "3000" });
  const waiting = new ClassicClient(test).join();
  assertEquals(errorOf(() => test.join("consumer")), "UNKNOWN_SERVER_ERROR");
  assertEquals(waiting.response.errorCode, 27);
});

/** Creates a single-member classic group with the given raw metadata and assignment. */
function rawGroup(metadata: Uint8Array | null, assignment: Uint8Array) {
  const test = testGroups();
  const client = new ClassicClient(test);
  const protocols = metadata === null ? {} : { protocols: [{ name: "range", metadata }] };
  const joinCall = client.join(protocols);
  test.advance(0);
  client.adopt(joinCall.response);
  client.sync({ assignments: [{ memberId: client.memberId, assignment }] });
  return test;
}

Deno.test("upgrade: is rejected if a subscription or assignment is malformed", () => {
  const good = assignmentBytes({ topic: [0] });
  const malformed = {
    metadata: rawGroup(new Uint8Array([0]), good),
    "metadata with a negative version": rawGroup(new Uint8Array([255, 255, 0, 0]), good),
    assignment: rawGroup(null, new Uint8Array([1, 2, 3])),
  };
  for (const [name, test] of Object.entries(malformed)) {
    assertEquals(errorOf(() => test.join("consumer")), "GROUP_ID_NOT_FOUND", name);
    assertEquals(test.classicGroup().memberCount, 1);
  }
});

Deno.test("upgrade: is rejected if an assignment has user data", () => {
  const withData = (data: number[]) => assignmentBytes({ topic: [0] }, new Uint8Array(data));
  const withUserData = rawGroup(null, withData([1]));
  assertEquals(errorOf(() => withUserData.join("consumer")), "GROUP_ID_NOT_FOUND");
  const withoutUserData = rawGroup(null, withData([]));
  withoutUserData.join("consumer");
  assertEquals(withoutUserData.group().memberCount, 2);
});

Deno.test("upgrade: drops nonexistent topics from assignments", () => {
  const test = rawGroup(null, assignmentBytes({ topic: [1], gone: [0] }));
  test.join("consumer");
  const [{ assigned }] = test.group().members.values();
  assertEquals([...assigned.keys()], [test.topicId("topic")]);
});
