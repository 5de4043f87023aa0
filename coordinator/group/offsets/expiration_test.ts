import { applyRecords } from "../../../cluster/image/apply.ts";
import { RESTORE_GRACE_MS, restorePointRecords } from "../../../cluster/image/restore_point.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { encodeBytes } from "../../../protocol/codec/codec.ts";
import { ConsumerProtocolSubscription } from "../../../protocol/data/consumer_protocol_subscription.ts";
import { ClassicGroup, type InitialGroupState } from "../classic/classic_group.ts";
import { ClassicMember } from "../classic/classic_member.ts";
import { GROUP, RETENTION_MS, TestOffsets } from "./testing/test_offsets.ts";

/** Advances the clock and expires offsets. Returns the groups that can be deleted. */
function expire(test: TestOffsets, afterMs = 0): string[] {
  test.runtime.clock.advance(afterMs);
  return test.expire();
}

/** Creates an empty classic group with two offsets. */
function empty(initial: Partial<InitialGroupState>): TestOffsets {
  const test = new TestOffsets();
  const stateSinceMs = test.runtime.clock.now();
  const group = new ClassicGroup(GROUP, { stateSinceMs, ...initial });
  group.refreshSubscription();
  test.groups.set(group);
  test.commit({ topics: { a: { 0: 5 }, b: { 0: 6 } } });
  return test;
}

/** Creates a classic group with two offsets and one member, which subscribes to topic `a`. */
function stable(protocolType: string): { test: TestOffsets; group: ClassicGroup } {
  const test = new TestOffsets();
  test.commit({ topics: { a: { 0: 5 }, b: { 0: 6 } } });
  const subscription = encodeBytes(ConsumerProtocolSubscription, 0, { topics: ["a"] });
  const member = new ClassicMember({
    memberId: "m",
    instanceId: null,
    clientId: "c",
    clientHost: "/h",
    rebalanceTimeoutMs: 1,
    sessionTimeoutMs: 1,
    protocols: [{ name: "range", metadata: Uint8Array.of(0, 0, ...subscription) }],
  });
  const group = ClassicGroup.fromMembers(GROUP, protocolType, 1, [member], 0);
  test.groups.set(group);
  return { test, group };
}

Deno.test("expiration: offsets expire exactly when the retention ends", () => {
  const test = new TestOffsets();
  test.commit({ topics: { a: { 0: 5 } } });
  test.runtime.clock.advance(1000);
  test.commit({ topics: { a: { 1: 6 } } });
  assertEquals(expire(test, RETENTION_MS - 1001), []);
  assertEquals(test.committed(), ["a-0: 5", "a-1: 6"]);
  assertEquals(expire(test, 1), []);
  assertEquals(test.committed(), ["a-1: 6"]);
  assertEquals(expire(test, 1000), [GROUP]);
  assertEquals(test.committed(), []);
});

Deno.test("expiration: a commit restarts the retention", () => {
  const test = new TestOffsets();
  test.commit({ topics: { a: { 0: 5 } } });
  test.runtime.clock.advance(RETENTION_MS - 1);
  test.commit({ topics: { a: { 0: 5 } } });
  assertEquals(expire(test, RETENTION_MS - 1), []);
  assertEquals(test.committed(), ["a-0: 5"]);
});

Deno.test("expiration: an explicit expiration time overrides the retention", () => {
  const test = new TestOffsets();
  test.commit({ version: 2, retentionTimeMs: 2 * RETENTION_MS, topics: { a: { 0: 5 } } });
  test.commit({ version: 2, retentionTimeMs: 10, topics: { a: { 1: 6 } } });
  assertEquals(expire(test, 9), []);
  assertEquals(test.committed(), ["a-0: 5", "a-1: 6"]);
  expire(test, 1);
  assertEquals(test.committed(), ["a-0: 5"]);
  expire(test, 2 * RETENTION_MS - 11);
  assertEquals(test.committed(), ["a-0: 5"]);
  assertEquals(expire(test, 1), [GROUP]);
});

Deno.test("expiration: an offset with infinite retention never expires", () => {
  const test = new TestOffsets();
  test.commit({ version: 2, retentionTimeMs: Infinity, topics: { a: { 0: 5 } } });
  expire(test, 1e12);
  assertEquals(test.committed(), ["a-0: 5"]);
});

Deno.test("expiration: a simple group without offsets is deleted", () => {
  const test = new TestOffsets();
  test.commit({ metadata: "far too long", topics: { a: { 0: 5 } } });
  assertEquals(expire(test), [GROUP]);
});

Deno.test("expiration: a non-empty group is not deleted even without offsets", () => {
  const test = new TestOffsets();
  test.group().members.add("m");
  test.commit({ memberId: "m", topics: { a: { 0: 5 } } });
  assertEquals(expire(test, RETENTION_MS), []);
  assertEquals(test.committed(), []);
  assertEquals(expire(test), []);
});

Deno.test("expiration: subscribed topics keep their offsets", () => {
  const test = new TestOffsets();
  const group = test.group();
  group.kind = "consumer";
  group.members.add("m");
  group.subscriptions.add("a");
  test.commit({ topics: { a: { 0: 5 }, b: { 0: 6 } } });
  assertEquals(expire(test, RETENTION_MS), []);
  assertEquals(test.committed(), ["a-0: 5"]);
});

Deno.test("expiration: retention of an empty classic group starts when it became empty", () => {
  const test = empty({ protocolType: "consumer" });
  test.runtime.clock.advance(RETENTION_MS - 1);
  test.commit({ topics: { a: { 0: 7 } } });
  assertEquals(expire(test), []);
  assertEquals(expire(test, 1), [GROUP]);
  assertEquals(test.committed(), []);
});

Deno.test("expiration: retention starts at the commit if the group record has no timestamp", () => {
  const test = empty({ protocolType: "connect", stateSinceMs: null });
  test.runtime.clock.advance(1);
  test.commit({ topics: { a: { 0: 7 } } });
  assertEquals(expire(test, RETENTION_MS - 1), []);
  assertEquals(test.committed(), ["a-0: 7"]);
});

Deno.test("expiration: a stable classic group keeps the offsets of subscribed topics", () => {
  const { test } = stable("consumer");
  assertEquals(expire(test, RETENTION_MS), []);
  assertEquals(test.committed(), ["a-0: 5"]);
});

Deno.test("expiration: nothing expires while a classic group rebalances", () => {
  const { test, group } = stable("consumer");
  group.transitionTo("PreparingRebalance", 0);
  assertEquals(expire(test, RETENTION_MS), []);
  assertEquals(test.committed(), ["a-0: 5", "b-0: 6"]);
});

Deno.test("expiration: nothing expires in a non-empty group of another protocol type", () => {
  const { test } = stable("connect");
  assertEquals(expire(test, RETENTION_MS), []);
  assertEquals(test.committed(), ["a-0: 5", "b-0: 6"]);
});

Deno.test("expiration: a pending offset retains the partition's committed offset and the group", () => {
  const test = new TestOffsets();
  test.commit({ topics: { a: { 0: 5, 1: 6 } } });
  test.commitInTransaction(7, "a", 0, 9);
  assertEquals(expire(test, RETENTION_MS), []);
  assertEquals(test.committed(), ["a-0: 5"]);
  test.end(7, false);
  assertEquals(expire(test), [GROUP]);
});

Deno.test("expiration: pending offsets of other partitions retain only the group", () => {
  const test = new TestOffsets();
  test.commit({ topics: { a: { 0: 5 } } });
  test.commitInTransaction(7, "a", 1, 9);
  assertEquals(expire(test, RETENTION_MS), []);
  assertEquals(test.committed(), []);
});

Deno.test("expiration: a group with only pending offsets is not deleted", () => {
  const test = new TestOffsets();
  test.commitInTransaction(7, "a", 0, 9);
  assertEquals(expire(test, RETENTION_MS), []);
  test.end(7, false);
  assertEquals(expire(test), [GROUP]);
});

Deno.test("offset expiration: an empty group without offsets is deleted, unless it is a share group", () => {
  const test = new TestOffsets();
  test.group("share").kind = "share";
  test.group().expiry = null;
  assertEquals(expire(test), [GROUP]);
});

Deno.test("offset expiration: the retention of a mirror topic's offsets starts at its promotion", () => {
  const test = empty({});
  test.setMirror("a", "mirroring");
  assertEquals([expire(test, RETENTION_MS), test.committed()], [[], ["a-0: 5"]]);
  test.setMirror("a", "promoted");
  assertEquals([0, RETENTION_MS - 1, 1].map((ms) => expire(test, ms)), [[], [], [GROUP]]);
});

Deno.test("expiration: offsets from before a restore outlast its grace period, and later ones do not", () => {
  const test = new TestOffsets();
  const { runtime, runtime: { clock, image } } = test;
  test.commit({ topics: { a: { 0: 5 } } });
  test.commit({ topics: { a: { 1: 6 } }, version: 2, retentionTimeMs: 1000 });
  clock.advance(10 * RESTORE_GRACE_MS);
  const point = { id: "r", topics: [], nowMs: clock.now(), hasMirror: false };
  runtime.image = applyRecords(image, restorePointRecords(image, point), 1, 0).image;
  clock.advance(1);
  test.commit({ topics: { b: { 0: 7 } } });
  assertEquals(expire(test, RESTORE_GRACE_MS - 2), []);
  assertEquals(test.committed(), ["a-0: 5", "a-1: 6"]);
  assertEquals(expire(test, 1), [GROUP]);
});
