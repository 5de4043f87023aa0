import { assertEquals, assertThrows } from "../../../lib/testing/assert.ts";
import { encodeBytes } from "../../../protocol/codec/codec.ts";
import { ConsumerProtocolSubscription } from "../../../protocol/data/consumer_protocol_subscription.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type { CommitOrigin } from "../group.ts";
import { ClassicGroup } from "./classic_group.ts";
import { ClassicMember } from "./classic_member.ts";
import { commit, GROUP, REBALANCE_MS, TestClassicGroups } from "./testing/test_classic_groups.ts";

const NOW = 1_700_000_000_000;

function check(test: TestClassicGroups, origin: CommitOrigin): string {
  try {
    test.group().checkOffsetCommit(origin);
    return "accepted";
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error;
    return error.errorName;
  }
}

/** Serializes a subscription as clients do: the version, then the fields. */
function subscription(version: number, topics: string[]): Uint8Array {
  const fields = encodeBytes(ConsumerProtocolSubscription, version, { topics, rackId: "r" });
  return Uint8Array.of(0, version, ...fields);
}

function groupOf(protocolType: string, ...metadata: Uint8Array[]): ClassicGroup {
  const members = metadata.map((each, i) =>
    new ClassicMember({
      memberId: `${i}`,
      instanceId: null,
      clientId: "c",
      clientHost: "/h",
      rebalanceTimeoutMs: 1,
      sessionTimeoutMs: 1,
      protocols: [{ name: "range", metadata: each }],
    })
  );
  return ClassicGroup.fromMembers(GROUP, protocolType, 1, members, NOW);
}

Deno.test("offset commit: an empty group accepts non-member commits with any member or instance ID", () => {
  const test = new TestClassicGroups();
  const [member] = test.stable({});
  test.leave([[member]]);
  assertEquals(check(test, commit("", -1)), "accepted");
  assertEquals(check(test, commit("any", -1, { instanceId: "i" })), "accepted");
  assertEquals(check(test, commit("", 2)), "UNKNOWN_MEMBER_ID");
});

Deno.test("offset commit: a non-empty group accepts only members of the current generation", () => {
  const test = new TestClassicGroups();
  const [a, b] = test.stable({ instanceId: "a" }, {});
  assertEquals(check(test, commit(a, 1, { instanceId: "a" })), "accepted");
  assertEquals(check(test, commit(b, 1)), "accepted");
  assertEquals(check(test, commit(b, 1, { instanceId: "a" })), "FENCED_INSTANCE_ID");
  assertEquals(check(test, commit(b, 1, { instanceId: "x" })), "UNKNOWN_MEMBER_ID");
  assertEquals(check(test, commit("unknown", 1)), "UNKNOWN_MEMBER_ID");
  assertEquals(check(test, commit(b, 2)), "ILLEGAL_GENERATION");
  assertEquals(check(test, commit(b, -1)), "ILLEGAL_GENERATION");
  assertEquals(check(test, commit("", -1)), "UNKNOWN_MEMBER_ID");
});

Deno.test("offset commit: is accepted in PreparingRebalance but rejected in CompletingRebalance", () => {
  const test = new TestClassicGroups();
  const ids = test.stable({}, {});
  test.join({ memberId: ids[0] });
  assertEquals(check(test, commit(ids[1], 1)), "accepted");
  test.join({ memberId: ids[1] });
  assertEquals(check(test, commit(ids[1], 1)), "ILLEGAL_GENERATION");
  assertEquals(check(test, commit(ids[1], 2)), "REBALANCE_IN_PROGRESS");
  assertEquals(check(test, commit(ids[1], 2, { isTransactional: true })), "accepted");
  test.syncAll(ids);
  assertEquals(check(test, commit(ids[1], 2)), "accepted");
});

Deno.test("offset commit: a transactional commit without member information is accepted in any state", () => {
  const test = new TestClassicGroups();
  test.stable({});
  assertEquals(check(test, commit("", -1, { isTransactional: true })), "accepted");
});

Deno.test("deletion: a non-empty group cannot be deleted, and its offsets only with the consumer protocol type", () => {
  const name = (run: () => void) => assertThrows(run, KafkaError).errorName;
  const test = new TestClassicGroups();
  const [member] = test.stable({ protocolType: "connect" });
  assertEquals(name(() => test.group().checkOffsetDelete()), "NON_EMPTY_GROUP");
  assertEquals(name(() => test.group().checkDelete()), "NON_EMPTY_GROUP");
  test.leave([[member]]);
  test.group().checkOffsetDelete();
  test.group().checkDelete();
  const consumers = groupOf("consumer", subscription(0, ["t"]));
  consumers.checkOffsetDelete();
  assertEquals(name(() => consumers.checkDelete()), "NON_EMPTY_GROUP");
});

Deno.test("subscription: any version can be parsed", () => {
  const group = groupOf("consumer", subscription(0, ["a"]), subscription(3, ["b", "c"]));
  assertEquals(["a", "b", "c", "d"].map((topic) => group.isSubscribedTo(topic)), [
    true,
    true,
    true,
    false,
  ]);
});

Deno.test("subscription: malformed metadata counts as subscribing to every topic", () => {
  const group = groupOf("consumer", subscription(0, ["a"]), Uint8Array.of(0));
  assertEquals([group.isSubscribedTo("d"), group.offsetExpiry()], [true, null]);
  assertEquals(groupOf("connect", Uint8Array.of(0)).isSubscribedTo("d"), false);
});

Deno.test("offset expiration: retention starts at the commit if the group never had members", () => {
  const group = new ClassicGroup(GROUP, { stateSinceMs: NOW });
  const { baseMs, retains } = group.offsetExpiry()!;
  assertEquals([baseMs(7), retains("t")], [7, false]);
});

Deno.test("offset expiration: retention starts when the group became empty, or at the commit if that is unknown", () => {
  const test = new TestClassicGroups();
  const [member] = test.stable({});
  test.advance(5000);
  test.leave([[member]]);
  const emptySince = test.runtime.context.now();
  test.advance(REBALANCE_MS);
  assertEquals(test.group().offsetExpiry()!.baseMs(7), emptySince);
  const old = new ClassicGroup(GROUP, { protocolType: "consumer", stateSinceMs: null });
  assertEquals(old.offsetExpiry()!.baseMs(7), 7);
});

Deno.test("offset expiration: a stable group retains the offsets of subscribed topics", () => {
  const { baseMs, retains } = groupOf("consumer", subscription(1, ["a"])).offsetExpiry()!;
  assertEquals([baseMs(7), retains("a"), retains("b")], [7, true, false]);
});

Deno.test("offset expiration: nothing expires during a rebalance or in an active non-consumer group", () => {
  const group = groupOf("consumer", subscription(1, ["a"]));
  group.transitionTo("PreparingRebalance", NOW);
  assertEquals(group.offsetExpiry(), null);
  assertEquals(groupOf("connect", subscription(1, ["a"])).offsetExpiry(), null);
});
