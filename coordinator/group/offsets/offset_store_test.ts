import { assertEquals } from "../../../lib/testing/assert.ts";
import { ZERO_UUID } from "../../../protocol/codec/uuid.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { groupRecords } from "../../../protocol/group_records/mod.ts";
import type { OffsetRecord } from "./committed_offset.ts";
import { OffsetStore } from "./offset_store.ts";
import { GROUP, lines, TestOffsets } from "./testing/test_offsets.ts";

const UNSTABLE = `error ${ErrorCode.UNSTABLE_OFFSET_COMMIT}`;
const ONE = 101;
const TWO = 102;

const stable = (test: TestOffsets) => lines(test.fetch({ a: [0, 1] }, { stable: true }));

/** Returns a store that has replayed one record after an encode/decode round trip. */
function stored(record: OffsetRecord): OffsetStore {
  const { key, value } = groupRecords.encode(record);
  const store = new OffsetStore();
  store.replay(groupRecords.decode(key, value) as OffsetRecord, 9, -1);
  return store;
}

const KEY = { group: GROUP, topic: "a", partition: 0 };

Deno.test("offset records: all value versions are replayed", () => {
  const value = {
    offset: 5,
    leaderEpoch: 3,
    metadata: "m",
    commitTimestamp: 1000,
    expireTimestamp: 2000,
    topicId: "dTUmRe_tSbeOeVGLK5nQPg",
  };
  const found = (version: number) =>
    stored(groupRecords.record("OffsetCommit", KEY, value, version) as OffsetRecord)
      .find(GROUP, "a", 0);
  const oldest = {
    offset: 5,
    leaderEpoch: -1,
    metadata: "m",
    commitTimeMs: 1000,
    expireTimeMs: -1,
    topicId: ZERO_UUID,
    recordOffset: 9,
  };
  assertEquals(found(0), oldest);
  assertEquals(found(1), { ...oldest, expireTimeMs: 2000 });
  assertEquals(found(2), oldest);
  assertEquals(found(3), { ...oldest, leaderEpoch: 3 });
  assertEquals(found(4), { ...oldest, leaderEpoch: 3, topicId: value.topicId });
});

Deno.test("offset records: legacy records and their tombstones are replayed", () => {
  const value = { offset: 5, metadata: "m", commitTimestamp: 1000 };
  const record = groupRecords.record("LegacyOffsetCommit", KEY, value) as OffsetRecord;
  const store = stored(record);
  assertEquals(store.find(GROUP, "a", 0), {
    offset: 5,
    leaderEpoch: -1,
    metadata: "m",
    commitTimeMs: 1000,
    expireTimeMs: -1,
    topicId: ZERO_UUID,
    recordOffset: 9,
  });
  store.replay(groupRecords.tombstone("LegacyOffsetCommit", KEY) as OffsetRecord, 10, -1);
  assertEquals(store.size, 0);
});

Deno.test("offset records: a tombstone deletes the offset, and is ignored if there is none", () => {
  const test = new TestOffsets();
  test.commit({ topics: { a: { 0: 5, 1: 6 } } });
  test.tombstone("a", 0);
  test.tombstone("b", 0);
  test.tombstone("a", 0, "unknown-group");
  assertEquals(test.committed(), ["a-1: 6"]);
  assertEquals(test.groupIds, [GROUP]);
  assertEquals([test.offsets.size, test.offsets.offsetCount(GROUP)], [1, 1]);
});

Deno.test("offset records: replay creates the group if it has no record", () => {
  const test = new TestOffsets();
  test.commitInTransaction(ONE, "a", 0, 5, { groupId: "transactional" });
  test.commit({ groupId: "simple", topics: { a: { 0: 5 } } });
  assertEquals(test.groupIds, ["transactional", "simple"]);
});

Deno.test("transactions: offsets take effect when the transaction commits", () => {
  const test = new TestOffsets();
  test.commitInTransaction(ONE, "a", 0, 5);
  test.commitInTransaction(ONE, "a", 0, 6);
  assertEquals(test.committed(), []);
  assertEquals(test.offsets.size, 0);
  test.end(ONE, true);
  assertEquals(test.committed(), ["a-0: 6"]);
  assertEquals(stable(test), ["a-0: 6", "a-1: -1"]);
  assertEquals(test.offsets.size, 1);
});

Deno.test("transactions: offsets are discarded when the transaction aborts", () => {
  const test = new TestOffsets();
  test.commit({ topics: { a: { 0: 1 } } });
  test.commitInTransaction(ONE, "a", 0, 5);
  test.end(ONE, false);
  assertEquals(stable(test), ["a-0: 1", "a-1: -1"]);
  test.end(ONE, true);
  assertEquals(test.committed(), ["a-0: 1"]);
});

Deno.test("transactions: a marker without pending offsets is ignored", () => {
  const test = new TestOffsets();
  test.end(ONE, true);
  test.end(TWO, false);
  assertEquals([test.groupIds, test.offsets.size], [[], 0]);
});

Deno.test("transactions: pending offsets of one partition are tracked per producer", () => {
  const test = new TestOffsets();
  test.commitInTransaction(ONE, "a", 0, 5);
  test.commitInTransaction(TWO, "a", 0, 6);
  test.commitInTransaction(TWO, "a", 1, 7);
  test.end(TWO, false);
  assertEquals(stable(test), [`a-0: ${UNSTABLE}`, "a-1: -1"]);
  test.end(ONE, true);
  assertEquals(stable(test), ["a-0: 5", "a-1: -1"]);
});

Deno.test("transactions: the later record wins, regardless of which transaction ends last", () => {
  const test = new TestOffsets();
  test.commitInTransaction(ONE, "a", 0, 5);
  test.commitInTransaction(TWO, "a", 0, 6);
  test.end(TWO, true);
  test.end(ONE, true);
  assertEquals(test.committed(), ["a-0: 6"]);
});

Deno.test("transactions: a later non-transactional commit wins", () => {
  const test = new TestOffsets();
  test.commitInTransaction(ONE, "a", 0, 5);
  test.commit({ topics: { a: { 0: 1 } } });
  test.commitInTransaction(ONE, "a", 1, 5);
  test.end(ONE, true);
  assertEquals(test.committed(), ["a-0: 1", "a-1: 5"]);
});

Deno.test("transactions: a tombstone deletes the pending offsets of all producers", () => {
  const test = new TestOffsets();
  test.commit({ topics: { a: { 0: 1 } } });
  test.commitInTransaction(ONE, "a", 0, 5);
  test.commitInTransaction(TWO, "a", 0, 6);
  test.commitInTransaction(TWO, "a", 1, 7);
  test.tombstone("a", 0);
  assertEquals(stable(test), ["a-0: -1", `a-1: ${UNSTABLE}`]);
  test.end(ONE, true);
  test.end(TWO, true);
  assertEquals(test.committed(), ["a-1: 7"]);
});
