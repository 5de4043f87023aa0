import { assert, assertEquals, assertNotEquals } from "../../../lib/testing/assert.ts";
import { ErrorCode, KafkaError } from "../../../protocol/errors.ts";
import {
  GROUP,
  INITIAL_DELAY_MS,
  SESSION_MS,
  TestClassicGroups,
  text,
} from "./testing/test_classic_groups.ts";

const BOTH = [["range", "r"], ["sticky", "s"]] as const;

Deno.test("static rejoin: a member of a stable group gets a new ID without a rebalance (KIP-345)", () => {
  const test = new TestClassicGroups();
  const [leader, old] = test.stable({ instanceId: "a" }, { instanceId: "b" });
  const { errorCode, generationId, memberId, leader: returnedLeader, members, skipAssignment } =
    test
      .join({ instanceId: "b" }).response;
  assertEquals([errorCode, generationId, returnedLeader, members], [0, 1, leader, []]);
  assertNotEquals(memberId, old);
  assert(!skipAssignment);
  assertEquals([test.group().state, test.group().generation], ["Stable", 1]);
  assertEquals(test.heartbeat(leader, 1), 0);
});

Deno.test("static rejoin: the member inherits the old assignment and has a session timeout", () => {
  const test = new TestClassicGroups();
  const [, old] = test.stable({ instanceId: "a" }, { instanceId: "b" });
  const memberId = test.join({ instanceId: "b" }).response.memberId!;
  const { assignment } = test.sync({ memberId, generation: 1, instanceId: "b" }).response;
  assertEquals(text(assignment), `to ${old}`);
  test.advance(SESSION_MS);
  assertEquals(test.group().memberCount, 0);
});

Deno.test("static rejoin: the leader gets skipAssignment from version 9 (KIP-814)", () => {
  const test = new TestClassicGroups();
  test.stable({ instanceId: "a" }, { instanceId: "b" });
  const { leader, memberId, skipAssignment, members } = test.join({ instanceId: "a" }).response;
  assertEquals([leader, skipAssignment, members!.length], [memberId, true, 2]);
});

Deno.test("static rejoin: the leader gets its old ID as the leader ID before version 9", () => {
  const test = new TestClassicGroups();
  const [old] = test.stable({ instanceId: "a" }, { instanceId: "b" });
  const { leader, memberId, skipAssignment, members } = test
    .join({ instanceId: "a", version: 8 }).response;
  assertEquals([leader, skipAssignment, members], [old, undefined, undefined]);
  assertEquals(test.group().leaderId, memberId);
});

Deno.test("static rejoin: fences the old member ID", () => {
  const test = new TestClassicGroups();
  const [old] = test.stable({ instanceId: "a" }, { instanceId: "b" });
  test.join({ instanceId: "a" });
  const fenced = ErrorCode.FENCED_INSTANCE_ID;
  assertEquals(test.join({ memberId: old, instanceId: "a" }).response.errorCode, fenced);
  assertEquals(
    test.sync({ memberId: old, instanceId: "a", generation: 1 }).response.errorCode,
    fenced,
  );
  assertEquals(test.leave([[old, "a"]]).members![0].errorCode, fenced);
  assertEquals(
    test.join({ memberId: old }).response.errorCode,
    ErrorCode.UNKNOWN_MEMBER_ID,
  );
});

Deno.test("static rejoin: fences a pending join with the same instance ID", () => {
  const test = new TestClassicGroups();
  const first = test.join({ instanceId: "a" });
  const firstId = [...test.group().members.keys()][0];
  const second = test.join({ instanceId: "a" });
  const { errorCode, memberId } = first.response;
  assertEquals([errorCode, memberId], [ErrorCode.FENCED_INSTANCE_ID, firstId]);
  test.advance(2 * INITIAL_DELAY_MS);
  assertEquals([second.response.errorCode, test.group().memberCount], [0, 1]);
});

Deno.test("static rejoin: restarts the rebalance in CompletingRebalance", () => {
  const test = new TestClassicGroups();
  const [a, b] = test.stable({ instanceId: "a" }, { instanceId: "b" });
  test.join({ memberId: a, instanceId: "a" });
  test.join({ memberId: b, instanceId: "b" });
  const waiting = test.sync({ memberId: b, generation: 2 });
  const rejoin = test.join({ instanceId: "b" });
  assertEquals(waiting.response.errorCode, ErrorCode.FENCED_INSTANCE_ID);
  assertEquals([test.group().state, rejoin.isWaiting], ["PreparingRebalance", true]);
  const leaderJoin = test.join({ memberId: a, instanceId: "a" });
  assertEquals([leaderJoin.response.generationId, rejoin.response.generationId], [3, 3]);
});

Deno.test("static rejoin: counts as joining a rebalance in progress", () => {
  const test = new TestClassicGroups();
  const [a] = test.stable({ instanceId: "a" }, { instanceId: "b" });
  const leaderJoin = test.join({ memberId: a, instanceId: "a" });
  assert(leaderJoin.isWaiting);
  const rejoin = test.join({ instanceId: "b" });
  assertEquals([leaderJoin.response.generationId, rejoin.response.generationId], [2, 2]);
});

Deno.test("static rejoin: triggers a rebalance if the selected protocol changes", () => {
  const test = new TestClassicGroups();
  test.stable({ instanceId: "a", protocols: BOTH }, { instanceId: "b", protocols: BOTH });
  assertEquals(test.group().protocolName, "range");
  const rejoin = test.join({ instanceId: "b", protocols: [["sticky", "s"]] });
  assertEquals([test.group().state, rejoin.isWaiting], ["PreparingRebalance", true]);
});

Deno.test("static rejoin: changed metadata is persisted and the group stays stable", () => {
  const test = new TestClassicGroups();
  test.stable({ instanceId: "a" }, { instanceId: "b" });
  const memberId = test.join({ instanceId: "b", protocols: [["range", "new"]] }).response.memberId!;
  assertEquals(test.group().state, "Stable");
  const replayed = test.replayed().find(GROUP)!;
  assert(replayed.hasMember(memberId));
  assertEquals(test.classic.describe(GROUP, 6).members!.map((m) => text(m.memberMetadata)), [
    "r",
    "new",
  ]);
});

Deno.test("static rejoin: responds only after the new member ID is committed", () => {
  const test = new TestClassicGroups();
  test.stable({ instanceId: "a" }, { instanceId: "b" });
  test.runtime.holdCommits = true;
  const rejoin = test.join({ instanceId: "b" });
  assert(rejoin.isWaiting);
  test.runtime.commit();
  assertEquals([rejoin.response.errorCode, test.group().state], [0, "Stable"]);
});

Deno.test("static rejoin: joins a rebalance that starts before the new member ID is committed", () => {
  const test = new TestClassicGroups();
  const [a] = test.stable({ instanceId: "a" }, { instanceId: "b" }, { instanceId: "c" });
  test.runtime.holdCommits = true;
  const rejoin = test.join({ instanceId: "b" });
  test.join({ memberId: a, instanceId: "a" });
  test.runtime.commit();
  assert(rejoin.isWaiting);
  test.join({ instanceId: "c" });
  assertEquals(rejoin.response.generationId, 2);
});

Deno.test("static rejoin: restores the old member if the new member ID cannot be persisted", () => {
  const test = new TestClassicGroups();
  const [leader, old] = test.stable({ instanceId: "a" }, { instanceId: "b" });
  test.runtime.rejectNext = new KafkaError("RECORD_LIST_TOO_LARGE");
  const joinCall = test.joinRejected({ instanceId: "a", protocols: [["range", "new"]] });
  const { errorCode, memberId, generationId, leader: returnedLeader } = joinCall.response;
  assertEquals([errorCode, memberId, generationId, returnedLeader], [
    ErrorCode.UNKNOWN_SERVER_ERROR,
    "",
    1,
    leader,
  ]);
  assertEquals([...test.group().members.keys()].sort(), [leader, old].sort());
  assertEquals([test.heartbeat(leader, 1, "a"), test.group().leaderId], [0, leader]);
  assertEquals(text(test.group().members.get(leader)!.metadataOf("range")), "r");
});
