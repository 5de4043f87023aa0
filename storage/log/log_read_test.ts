import { assert, assertEquals, assertNotEquals, assertThrows } from "../../lib/testing/assert.ts";
import { inNextIteration } from "../../lib/async/clock.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { batchesOf } from "../../protocol/records/read.ts";
import { batchOfSize, textBatch } from "../testing/batches.ts";
import { bytesOf, recordsIn, TestLog, valuesIn } from "../testing/test_log.ts";

const errorOf = (run: () => unknown) => assertThrows(run, KafkaError).errorName;

/** Creates ten single-record batches of 100 bytes, two per segment. */
function logOfTen(): TestLog {
  const test = new TestLog({ segmentBytes: 200 });
  for (let i = 0; i < 10; i++) test.appendBatch(batchOfSize(100));
  return test;
}

const offsetsIn = (slice: Parameters<typeof recordsIn>[0]) =>
  recordsIn(slice).map(({ offset }) => offset);

Deno.test("read: starts at the batch that contains the offset", () => {
  const test = new TestLog();
  test.append("a", "b", "c");
  test.append("d");
  assertEquals(valuesIn(test.read(0)), ["a", "b", "c", "d"]);
  assertEquals(valuesIn(test.read(1)), ["a", "b", "c", "d"]);
  assertEquals(valuesIn(test.read(3)), ["d"]);
});

Deno.test("read: returns null at the log end offset and throws outside the log", () => {
  const test = new TestLog();
  test.append("a", "b");
  assertEquals(test.read(2), null);
  assertEquals(errorOf(() => test.read(3)), "OFFSET_OUT_OF_RANGE");
  assertEquals(errorOf(() => test.read(-1)), "OFFSET_OUT_OF_RANGE");
  assertEquals(errorOf(() => test.read(NaN)), "OFFSET_OUT_OF_RANGE");
  test.log.raiseHighWatermark(2);
  test.log.raiseLogStart(1);
  assertEquals(errorOf(() => test.read(0)), "OFFSET_OUT_OF_RANGE");
  assertEquals(valuesIn(test.read(1)), ["a", "b"], "the entire batch is returned");
  assertEquals(new TestLog().read(0), null);
});

Deno.test("read: returns at most bytesMax bytes, even if the last batch is partial", () => {
  const test = new TestLog();
  for (let i = 0; i < 3; i++) test.appendBatch(batchOfSize(100));
  assertEquals(test.read(0, 250)?.byteLength, 250);
  assertEquals(offsetsIn(test.read(0, 250)), [0, 1]);
  assertEquals(test.read(1, 100)?.byteLength, 100);
  assertEquals(test.read(0, 1000)?.byteLength, 300);
});

Deno.test("read: an oversized first batch is returned in full or not at all", () => {
  const test = new TestLog();
  for (const size of [100, 5000, 100]) test.appendBatch(batchOfSize(size));
  assertEquals(test.read(1, 10, true)?.byteLength, 5000);
  assertEquals(test.read(1, 0, true)?.byteLength, 5000);
  assertEquals(test.read(1, 4999, false), null);
  assertEquals(test.read(1, 5000, false)?.byteLength, 5000);
  assertEquals(test.read(1, 0, false), null);
});

Deno.test("read: a negative size is rejected without taking the log offline", () => {
  const test = new TestLog();
  test.append("a");
  assertEquals(errorOf(() => test.read(0, -1)), "UNKNOWN_SERVER_ERROR");
  assertEquals(test.log.isOffline, false);
});

Deno.test("read: stops before the upper offset, within a segment or at its end", () => {
  const test = logOfTen();
  const offsets = (from: number, upper: number) =>
    offsetsIn(test.log.read(from, 1000, upper, true));
  assertEquals(offsets(0, 1), [0]);
  assertEquals(offsets(2, 4), [2, 3]);
  assertEquals(offsets(2, 3), [2]);
  assertEquals(test.log.read(3, 1000, 3, true), null);
  assertEquals(test.log.read(3, 1000, 2, true), null);
});

Deno.test("read: a batch that contains the upper offset is excluded entirely", () => {
  const test = new TestLog();
  test.append("a", "b", "c");
  assertEquals(test.log.read(0, 1000, 2, true), null);
  test.append("d");
  assertEquals(valuesIn(test.log.read(0, 1000, 3, true)), ["a", "b", "c"]);
});

Deno.test("read: a slice ends at the segment boundary and reports whether more follows", () => {
  const test = logOfTen();
  const first = test.log.read(0, 10_000, 10, true)!;
  assertEquals([offsetsIn(first), first.hasMore], [[0, 1], true]);
  const last = test.log.read(8, 10_000, 10, true)!;
  assertEquals([offsetsIn(last), last.hasMore], [[8, 9], false]);
  const bounded = test.log.read(0, 10_000, 2, true)!;
  assertEquals([offsetsIn(bounded), bounded.hasMore], [[0, 1], false]);
  assertEquals(test.records().map(({ offset }) => offset), [0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
});

Deno.test("read: an offset in a gap returns the next batch, even from a later segment", () => {
  const test = new TestLog({ segmentBytes: 150 });
  for (const baseOffset of [0, 5, 20]) {
    test.log.appendAssigned(textBatch(["x".repeat(60)], { baseOffset, leaderEpoch: 0 }));
  }
  assertEquals(test.log.segments.count, 3);
  assertEquals([1, 5, 6, 20].map((offset) => offsetsIn(test.read(offset))), [[5], [5], [20], [20]]);
});

Deno.test("read: a slice can be copied from any position", () => {
  const test = new TestLog();
  for (let i = 0; i < 5; i++) test.append(`value ${i}`);
  const slice = test.read(0)!;
  const whole = bytesOf(slice);
  const part = new Uint8Array(50);
  assertEquals(slice.copyTo(part, 30), 50);
  assertEquals(part, whole.subarray(30, 80));
  const tail = new Uint8Array(500);
  const count = slice.copyTo(tail, whole.length - 20);
  assertEquals([count, tail.subarray(0, 20)], [20, whole.subarray(whole.length - 20)]);
});

Deno.test("read: a slice does not include later appends", () => {
  const test = new TestLog();
  test.append("a");
  const slice = test.read(0)!;
  test.append("b");
  assertEquals(valuesIn(slice), ["a"]);
});

Deno.test("read: the tail cache and the file return the same bytes", () => {
  const small = new TestLog({}, {}, undefined, 1); // Caches no flushed bytes.
  const large = new TestLog({}, {}, undefined, 64 << 20);
  for (let i = 0; i < 40; i++) {
    for (const test of [small, large]) test.appendBatch(batchOfSize(100 + 997 * (i % 7)));
  }
  for (const test of [small, large]) test.log.appendAsLeader(batchOfSize(300), 0, "client");
  for (let offset = 0; offset <= 40; offset += 3) {
    for (const bytesMax of [1, 1000, 20_000, 1 << 20]) {
      assertEquals(bytesOf(small.read(offset, bytesMax)), bytesOf(large.read(offset, bytesMax)));
    }
  }
});

Deno.test("read: a slice of a deleted segment stays readable for file.delete.delay.ms", () => {
  const test = logOfTen();
  const slice = test.read(0)!;
  const before = bytesOf(slice);
  test.log.raiseHighWatermark(10);
  test.log.raiseLogStart(5);
  assertEquals(bytesOf(slice), before);
  test.clock.advance(test.config.fileDeleteDelayMs);
  assertEquals(bytesOf(slice).length, 0);
});

Deno.test("timestamp lookup: returns the earliest matching record across segments", () => {
  const test = new TestLog({ segmentBytes: 150 });
  const times = [10, 30, 20, 50, 40];
  for (const time of times) test.appendAt(time, "x".repeat(60));
  assertEquals(test.log.segments.count, 5);
  const found = (time: number) => test.log.findByTimestamp(time)?.offset ?? null;
  assertEquals([0, 10, 11, 25, 31, 50, 51].map(found), [0, 0, 1, 1, 3, 3, null]);
});

Deno.test("timestamp lookup: results are the same after a clean or unclean restart", async () => {
  const test = new TestLog({ segmentBytes: 150 });
  for (const time of [10, 30, 20, 50, 40]) test.appendAt(time, "x".repeat(60));
  const results = () =>
    [0, 11, 31, 50, 51].map((time) => test.log.findByTimestamp(time)?.offset ?? null);
  const before = results();
  const latest = test.log.findMaxTimestamp();
  await test.reopen();
  assertEquals([results(), test.log.findMaxTimestamp()], [before, latest]);
  test.crash();
  assertEquals([results(), test.log.findMaxTimestamp()], [before, latest]);
});

Deno.test("timestamp lookup: skips records below the log start offset", () => {
  const test = new TestLog();
  for (const time of [10, 20, 30]) test.appendAt(time, "x");
  test.log.raiseHighWatermark(3);
  test.log.raiseLogStart(1);
  assertEquals(test.log.findByTimestamp(0), { timestamp: 20, offset: 1, leaderEpoch: 0 });
});

Deno.test("timestamp lookup: findMaxTimestamp() returns the first match across segments", () => {
  const test = new TestLog({ segmentBytes: 150 });
  for (const time of [10, 50, 20, 50]) test.appendAt(time, "x".repeat(60));
  assertEquals(test.log.findMaxTimestamp(), { timestamp: 50, offset: 1, leaderEpoch: 0 });
  assertEquals(new TestLog().log.findMaxTimestamp(), null);
  assertEquals(new TestLog().log.findByTimestamp(0), null);
});

Deno.test("timestamp lookup: a corrupt batch fails the request without taking the log offline", async () => {
  const test = new TestLog();
  test.append("a", "b");
  test.append("c");
  await test.log.close();
  const path = test.path("00000000000000000000.log");
  const bytes = test.files.readFile(path);
  bytes.fill(0x7f, 61, 70);
  test.files.put(path, bytes);
  const fresh = new TestLog({}, {}, test.files);
  assertEquals(errorOf(() => fresh.log.findByTimestamp(0)), "CORRUPT_MESSAGE");
  assertEquals(errorOf(() => fresh.log.findMaxTimestamp()), "CORRUPT_MESSAGE");
  assertEquals(fresh.log.isOffline, false);
  assertEquals([...batchesOf(bytesOf(fresh.read(0)))].length, 2);
});

Deno.test("read: a corrupt header throws instead of skipping the batches after it", async () => {
  const test = logOfTen();
  await test.log.close();
  const path = test.path("00000000000000000002.log");
  test.files.put(path, test.files.readFile(path).fill(0, 0, 100));
  const fresh = new TestLog({ segmentBytes: 200 }, {}, test.files);
  assertEquals(offsetsIn(fresh.read(0)), [0, 1]);
  assertEquals(errorOf(() => fresh.read(2)), "CORRUPT_MESSAGE");
  assertEquals(errorOf(() => fresh.read(3)), "CORRUPT_MESSAGE");
  assertEquals(offsetsIn(fresh.read(4)), [4, 5]);
  assertEquals(fresh.log.isOffline, false);
});

Deno.test("delete records: advances the log start offset and deletes the segments below it", () => {
  const test = logOfTen();
  test.log.raiseHighWatermark(8);
  test.log.raiseLogStart(5);
  assertEquals([test.log.logStartOffset, test.log.segments.first.baseOffset], [5, 4]);
  assertEquals(test.log.segments.count, 3);
  assertEquals(test.records().map(({ offset }) => offset), [5, 6, 7, 8, 9]);
  assertEquals(test.log.size, 600);
});

Deno.test("delete records: segment files are renamed immediately and removed later", () => {
  const test = logOfTen();
  test.log.raiseHighWatermark(10);
  test.log.raiseLogStart(2);
  const segmentFiles = (suffix: string) =>
    [".index", ".log", ".timeindex"].map((kind) => `${"0".repeat(20)}${kind}${suffix}`);
  const present = (names: string[]) => names.filter((name) => test.names.includes(name));
  assertEquals(present(segmentFiles("")), []);
  assertEquals(present(segmentFiles(".deleted")).length, 3);
  test.clock.advance(test.config.fileDeleteDelayMs - 1);
  assertEquals(present(segmentFiles(".deleted")).length, 3);
  test.clock.advance(1);
  assertEquals(present(segmentFiles(".deleted")), []);
});

Deno.test("delete records: the producer snapshots of deleted segments are removed", () => {
  const test = logOfTen();
  test.log.raiseHighWatermark(10);
  test.log.raiseLogStart(6);
  const snapshots = test.names.filter((name) => name.endsWith(".snapshot"));
  assertEquals(snapshots.map((name) => Number(name.slice(0, 20))), [6, 8]);
});

Deno.test("delete records: the log accepts appends after all records are deleted", async () => {
  const test = logOfTen();
  test.log.raiseHighWatermark(10);
  test.log.raiseLogStart(10);
  assertEquals([test.log.segments.count, test.values()], [1, []]);
  test.append("next");
  assertEquals(test.records().map(({ offset }) => offset), [10]);
  await test.reopen({ logStartOffset: 10 });
  assertEquals([test.log.logStartOffset, test.values()], [10, ["next"]]);
});

Deno.test("delete records: the log start offset neither passes the high watermark nor decreases", () => {
  const test = logOfTen();
  test.log.raiseHighWatermark(4);
  assertEquals(errorOf(() => test.log.raiseLogStart(5)), "OFFSET_OUT_OF_RANGE");
  test.log.raiseLogStart(4);
  test.log.raiseLogStart(2);
  assertEquals(test.log.logStartOffset, 4);
});

Deno.test("delete records: leader epochs below the log start offset are dropped", async () => {
  const test = new TestLog({ segmentBytes: 100 });
  for (const epoch of [1, 2, 3]) test.appendBatch(textBatch(["a", "b"]), epoch);
  await new Promise<void>(inNextIteration);
  test.log.raiseHighWatermark(6);
  test.log.raiseLogStart(3);
  // Until the log start offset is checkpointed, a crash can restore records of any epoch.
  const checkpoint = () => test.files.readText(test.path("leader-epoch-checkpoint"));
  assertEquals(checkpoint(), "0\n3\n1 0\n2 2\n3 4\n");
  test.log.onStartCheckpointed();
  await new Promise<void>(inNextIteration);
  assertEquals(checkpoint(), "0\n2\n2 3\n3 4\n");
  assertNotEquals(test.log.leaderEpochs.earliest, undefined);
});

Deno.test("delete records: a short file.delete.delay.ms does not break an fsync in progress", async () => {
  const test = new TestLog({ segmentBytes: 200, fileDeleteDelayMs: 0 });
  for (let i = 0; i < 4; i++) test.appendBatch(batchOfSize(100));
  const synced = test.log.sync();
  test.log.raiseHighWatermark(4);
  test.log.raiseLogStart(3);
  test.clock.advance(0);
  await synced;
  assert(!test.log.isOffline);
  assertEquals(test.names.filter((name) => name.endsWith(".log")).length, 1);
});
