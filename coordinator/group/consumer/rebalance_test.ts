import { assertEquals, assertThrows } from "../../../lib/testing/assert.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { assignedIn, GROUP_ID, TestConsumerGroups } from "../../testing/test_consumer_groups.ts";
import { MemberState } from "./member.ts";

const NO_ASSIGNMENT_DELAY = { "group.consumer.assignment.interval.ms": "0" };

/** Creates a group in which `a` owns all partitions of the only topic. */
function withMember(config: Record<string, string> = NO_ASSIGNMENT_DELAY): TestConsumerGroups {
  const test = new TestConsumerGroups(config);
  test.setTopic("topic", 4);
  test.join("a");
  return test;
}

/** Sends a heartbeat that reports the owned partitions of the only topic. */
function owning(test: TestConsumerGroups, memberId: string, memberEpoch: number, owned: number[]) {
  const topicPartitions = owned.length === 0
    ? []
    : [{ topicId: test.topicId("topic"), partitions: owned }];
  return test.heartbeat({ memberId, memberEpoch, topicPartitions });
}

const partitionsIn = (response: ReturnType<TestConsumerGroups["heartbeat"]>) => {
  const assigned = assignedIn(response);
  return assigned === null ? null : Object.values(assigned).flat();
};

Deno.test("rebalance: a second member waits until the first has revoked its partitions", () => {
  const test = withMember();
  const joined = test.join("b");
  assertEquals(joined.memberEpoch, 3);
  assertEquals(partitionsIn(joined), []);
  assertEquals(test.group().requireMember("b").state, MemberState.UNRELEASED_PARTITIONS);

  const revocation = test.heartbeat({ memberId: "a", memberEpoch: 2 });
  const retained = partitionsIn(revocation)!;
  assertEquals(revocation.memberEpoch, 2);
  assertEquals(retained.length, 2);
  assertEquals(test.group().requireMember("a").state, MemberState.UNREVOKED_PARTITIONS);
  assertEquals(test.group().state, "Reconciling");

  assertEquals(partitionsIn(owning(test, "b", 3, [])), null);
  assertEquals(owning(test, "a", 2, retained).memberEpoch, 3);
  const released = partitionsIn(owning(test, "b", 3, []))!;
  assertEquals([...retained, ...released].sort(), [0, 1, 2, 3]);
  assertEquals(test.group().state, "Stable");
});

Deno.test("rebalance: a member stays at its epoch until it revokes", () => {
  const test = withMember();
  test.join("b");
  assertEquals(owning(test, "a", 2, [0, 1, 2, 3]).memberEpoch, 2);
  assertEquals(owning(test, "a", 2, [0, 1, 2, 3]).memberEpoch, 2);
  assertEquals(test.heartbeat({ memberId: "a", memberEpoch: 2 }).memberEpoch, 2);
});

Deno.test("rebalance: a member that does not revoke in time is fenced and its partitions are reassigned", () => {
  const test = withMember();
  test.join("b");
  test.heartbeat({ memberId: "a", memberEpoch: 2 });
  for (let s = 0; s < 60; s += 20) {
    test.advance(19_999);
    test.heartbeat({ memberId: "a", memberEpoch: 2 });
    test.heartbeat({ memberId: "b", memberEpoch: 3 });
  }
  test.advance(3);
  assertEquals([...test.group().members.keys()], ["b"]);
  assertEquals(partitionsIn(test.heartbeat({ memberId: "b", memberEpoch: 3 })), [0, 1, 2, 3]);
});

Deno.test("rebalance: a member that revokes in time is not fenced", () => {
  const test = withMember();
  test.join("b");
  const retained = partitionsIn(test.heartbeat({ memberId: "a", memberEpoch: 2 }))!;
  owning(test, "a", 2, retained);
  for (let s = 0; s < 120; s += 30) {
    test.advance(30_000);
    test.heartbeat({ memberId: "a", memberEpoch: 3 });
    test.heartbeat({ memberId: "b", memberEpoch: 3 });
  }
  assertEquals(test.group().memberCount, 2);
});

Deno.test("rebalance: an expired member is fenced and its partitions are reassigned", () => {
  const test = withMember({ ...NO_ASSIGNMENT_DELAY, "group.consumer.session.timeout.ms": "45000" });
  test.join("b");
  test.advance(44_999);
  test.heartbeat({ memberId: "b", memberEpoch: 3 });
  test.advance(1);
  assertEquals([...test.group().members.keys()], ["b"]);
  assertEquals(partitionsIn(test.heartbeat({ memberId: "b", memberEpoch: 3 })), [0, 1, 2, 3]);
});

Deno.test("rebalance: the session timeout follows the group config", () => {
  const test = new TestConsumerGroups();
  test.setTopic("topic", 1);
  test.setGroupConfigs(GROUP_ID, { "consumer.session.timeout.ms": "50000" });
  test.join("a");
  test.advance(49_999);
  assertEquals(test.group().memberCount, 1);
  test.advance(1);
  assertEquals(test.group().memberCount, 0);
});

Deno.test("rebalance: a new assignment waits for the assignment interval", () => {
  const test = withMember({ "group.consumer.assignment.interval.ms": "1000" });
  const joined = test.join("b");
  assertEquals(joined.memberEpoch, 2);
  assertEquals(partitionsIn(joined), []);
  assertEquals(test.group().state, "Assigning");
  test.advance(999);
  assertEquals(test.heartbeat({ memberId: "a", memberEpoch: 2 }).memberEpoch, 2);
  assertEquals(test.group().assignmentEpoch, 2);
  test.advance(1);
  test.heartbeat({ memberId: "b", memberEpoch: 2 });
  assertEquals(test.group().assignmentEpoch, 3);
});

Deno.test("rebalance: the assignment interval follows the group config", () => {
  const test = withMember({ "group.consumer.assignment.interval.ms": "1000" });
  test.setGroupConfigs(GROUP_ID, { "consumer.assignment.interval.ms": "0" });
  assertEquals(test.join("b").memberEpoch, 3);
});

Deno.test("rebalance: unsubscribed topics are revoked immediately, before the next assignment", () => {
  const test = withMember({ "group.consumer.assignment.interval.ms": "1000" });
  const response = test.heartbeat({ memberId: "a", memberEpoch: 2, subscribedTopicNames: [] });
  assertEquals(partitionsIn(response), []);
  assertEquals(response.memberEpoch, 2);
  const member = test.group().requireMember("a");
  assertEquals(member.state, MemberState.UNREVOKED_PARTITIONS);
  assertEquals(member.pendingRevocation.get(test.topicId("topic"))?.size, 4);
});

Deno.test("rebalance: a member that resubscribes gets its partitions back", () => {
  const test = withMember();
  test.heartbeat({ memberId: "a", memberEpoch: 2, subscribedTopicNames: [] });
  const acknowledged = owning(test, "a", 2, []);
  assertEquals(acknowledged.memberEpoch, 3);
  const response = test.heartbeat({
    memberId: "a",
    memberEpoch: 3,
    subscribedTopicNames: ["topic"],
    topicPartitions: [],
  });
  assertEquals(partitionsIn(response), [0, 1, 2, 3]);
});

Deno.test("rebalance: uses the assignor that most members request", () => {
  const test = withMember();
  const assignor = () => test.groups.describe(GROUP_ID).assignorName;
  assertEquals(assignor(), "uniform");
  test.join("b", { serverAssignor: "range" });
  assertEquals(assignor(), "range");
  test.join("c", { serverAssignor: "uniform" });
  assertEquals(assignor(), "uniform");
  test.join("d", { serverAssignor: "range" });
  assertEquals(assignor(), "range");
  test.heartbeat({ memberId: "d", memberEpoch: -1 });
  assertEquals(assignor(), "uniform");
});

Deno.test("rebalance: uses the first configured assignor if no member requests one", () => {
  const test = withMember({ ...NO_ASSIGNMENT_DELAY, "group.consumer.assignors": "range,uniform" });
  assertEquals(test.groups.describe(GROUP_ID).assignorName, "range");
});

Deno.test("rebalance: only current members have timers", () => {
  const test = withMember();
  test.join("b");
  test.heartbeat({ memberId: "a", memberEpoch: 2 });
  assertEquals(test.runtime.context.timers.size, 3);
  test.heartbeat({ memberId: "a", memberEpoch: -1 });
  assertEquals(test.runtime.context.timers.size, 1);
  test.heartbeat({ memberId: "b", memberEpoch: -1 });
  assertEquals(test.runtime.context.timers.size, 0);
});

Deno.test("rebalance: an expired member is unknown and can rejoin at a new epoch", () => {
  const test = withMember();
  test.advance(45_000);
  const error = assertThrows(() => test.heartbeat({ memberId: "a", memberEpoch: 2 }), KafkaError);
  assertEquals(error.errorName, "UNKNOWN_MEMBER_ID");
  assertEquals(test.join("a").memberEpoch, 4);
});

Deno.test("rebalance: setting the clock back does not delay the next assignment", () => {
  const test = withMember({ "group.consumer.assignment.interval.ms": "1000" });
  test.runtime.clockStepMs = -30 * 60_000;
  assertEquals(test.join("b").memberEpoch, 3);
  assertEquals(test.join("c").memberEpoch, 3, "the interval applies again");
});
