/** Tests truncation of a log's tail, as followers do it. */
import { assert, assertEquals, assertLess, assertRejects } from "../../lib/testing/assert.ts";
import { NO_TIMESTAMP } from "../../protocol/records/batch.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { FileSystemError } from "../../lib/testing/memory_files.ts";
import { DESCRIPTOR_BACKOFF_MS } from "../../lib/fs/descriptor_retry.ts";
import { producerBatch, TEST_TIME_MS, textBatch } from "../testing/batches.ts";
import { keyedBatch } from "../testing/cleaning.ts";
import { settle } from "../testing/settle.ts";
import { TestLog } from "../testing/test_log.ts";
import { TestManager } from "../testing/test_manager.ts";
import { failWith, isPending, stallDisk, traceOf } from "../testing/disk_hooks.ts";
import { segmentFile } from "../testing/segmented_log.ts";
import { readTransactionIndex } from "../segment/transaction_index.ts";
import { LEADER_EPOCH_CHECKPOINT } from "../text_formats.ts";

/** Each two-record batch starts a new segment. */
const SMALL = { segmentBytes: 100, indexIntervalBytes: 0 };

/** Creates a log of two-record batches, with `value n` at offset n. */
function logOf(batches: number, config = {}): TestLog {
  const test = new TestLog(config);
  for (let i = 0; i < batches; i++) test.append(`value ${2 * i}`, `value ${2 * i + 1}`);
  test.log.raiseHighWatermark(Infinity);
  return test;
}

const valuesTo = (end: number) => Array.from({ length: end }, (_, i) => `value ${i}`);

Deno.test("truncation: the log ends at the target offset and appends resume there", async () => {
  for (const config of [{}, SMALL]) {
    const test = logOf(5, config);
    assertEquals(await test.log.truncateTo(6), true);
    assertEquals([test.log.logEndOffset, test.log.highWatermark], [6, 6]);
    assertEquals(test.values(), valuesTo(6));
    test.append("other");
    assertEquals(test.values(), [...valuesTo(6), "other"]);
    await test.reopen();
    assertEquals(test.values(), [...valuesTo(6), "other"]);
  }
});

Deno.test("truncation: the batch that contains the offset is removed entirely", async () => {
  const test = logOf(3);
  await test.log.truncateTo(3);
  assertEquals([test.log.logEndOffset, test.values()], [3, valuesTo(2)]);
  assertEquals(test.append("next").firstOffset, 3);
});

Deno.test("truncation: segments are deleted newest first, so that a crash leaves no gap", async () => {
  const test = logOf(4, SMALL);
  const renamed: string[] = [];
  test.files.failure = (operation, path) => {
    if (operation === "rename" && path.endsWith(".log")) renamed.push(path.slice(-6));
    return null;
  };
  await test.log.truncateTo(2);
  assertEquals(renamed, ["06.log", "04.log"]);
  assertEquals([test.log.activeSegmentOffset, test.values()], [2, valuesTo(2)]);
});

Deno.test("truncation: an offset at or beyond the log end offset changes nothing", async () => {
  const test = logOf(2);
  assertEquals(await test.log.truncateTo(4), false);
  assertEquals(await test.log.truncateTo(9), false);
  assertEquals([test.log.logEndOffset, test.values()], [4, valuesTo(4)]);
  await assertRejects(() => test.log.truncateTo(-1), RangeError);
});

Deno.test("truncation: an offset below the log start offset lowers the log start offset", async () => {
  const test = logOf(5, SMALL);
  test.log.raiseLogStart(5);
  assertEquals(test.log.segments.first.baseOffset, 4);
  await test.log.truncateTo(4);
  assertEquals([test.log.logStartOffset, test.log.logEndOffset, test.log.highWatermark], [4, 4, 4]);
});

Deno.test("truncation: an offset below the first segment resets the log", async () => {
  const test = logOf(5, SMALL);
  test.log.raiseLogStart(6);
  await test.log.truncateTo(1);
  assertEquals([test.log.logStartOffset, test.log.logEndOffset], [1, 1]);
  assertEquals(test.append("next").firstOffset, 1);
  assertEquals((await test.reopen()).logStartOffset, 1);
  assertEquals(test.values(), ["next"]);
});

Deno.test("truncation: truncateFullyAndStartAt() empties the log at any offset", async () => {
  for (const start of [0, 3, 10, 1000]) {
    const test = logOf(5, SMALL);
    await test.log.truncateFullyAndStartAt(start);
    const { logStartOffset, logEndOffset, highWatermark } = test.log;
    assertEquals([logStartOffset, logEndOffset, highWatermark], [start, start, start]);
    assertEquals([test.values(), test.log.leaderEpochs.all], [[], []]);
    test.append("next");
    assertEquals(await test.reopen().then(() => test.values()), ["next"]);
  }
});

Deno.test("truncation: leader epochs that start at or after the new end are dropped", async () => {
  const test = new TestLog();
  for (const epoch of [0, 3, 3, 7]) test.appendBatch(producerBatch(1, epoch, 0).bytes, epoch);
  await test.log.truncateTo(2);
  assertEquals(test.log.leaderEpochs.all.map(({ epoch }) => epoch), [0, 3]);
  test.log.leaderEpochs.assign(9, 2);
  await test.log.truncateTo(2);
  assertEquals(test.log.leaderEpochs.latestEpoch, 3, "an epoch without records is dropped");
  assertEquals(test.crash().leaderEpochs.all.map(({ epoch }) => epoch), [0, 3]);
});

Deno.test("truncation: producer state is restored as of the new log end offset", async () => {
  const test = new TestLog(SMALL);
  const append = (sequence: number) => test.appendBatch(producerBatch(1, 0, sequence).bytes);
  for (let sequence = 0; sequence < 4; sequence++) append(sequence);
  await test.log.truncateTo(2);
  assertEquals(append(1).duplicate, true);
  const { duplicate, firstOffset } = append(2);
  assertEquals([duplicate, firstOffset], [false, 2]);
});

Deno.test("truncation: the max timestamp comes from the remaining records", async () => {
  const test = new TestLog({ indexIntervalBytes: 10_000 });
  for (const later of [5, 20, 10, 30, 25]) test.appendAt(TEST_TIME_MS + later, "value");
  await test.reopen();
  await test.log.truncateTo(3);
  assertEquals(test.log.findMaxTimestamp()?.offset, 1);
  assertEquals(test.log.findByTimestamp(TEST_TIME_MS + 15)?.offset, 1);
  await test.log.truncateTo(0);
  assertEquals(test.log.findMaxTimestamp()?.timestamp ?? NO_TIMESTAMP, NO_TIMESTAMP);
});

Deno.test("truncation: aborted transactions with a truncated marker are removed from the index", async () => {
  const test = logOf(4);
  const path = test.path("00000000000000000000.txnindex");
  const aborted = [2, 5].map((lastOffset) => ({
    producerId: 1,
    firstOffset: 0,
    lastOffset,
    lastStableOffset: 0,
  }));
  test.log.segments.active.transactionIndex.rewrite(aborted);
  await test.log.truncateTo(4);
  assertEquals(readTransactionIndex(test.files, path), aborted.slice(0, 1));
});

Deno.test("truncation: truncated records stay deleted after a power failure", async () => {
  const test = logOf(4);
  await test.log.sync();
  await test.log.truncateTo(4);
  test.append("other");
  test.files.crash();
  test.crash();
  assertEquals(test.values(), valuesTo(4));
});

Deno.test("truncation: the recovery point moves back to the truncated segment", async () => {
  const test = logOf(4, SMALL);
  await test.log.sync();
  assertEquals(test.log.recoveryPoint, 6);
  await test.log.truncateTo(4);
  assertEquals(test.log.recoveryPoint, 4);
});

Deno.test("truncation: an earlier fsync does not cover records appended afterward", async () => {
  const test = logOf(4);
  const diskReady = Promise.withResolvers<void>();
  test.files.diskDelay = diskReady.promise;
  const synced = test.log.sync();
  await settle();
  const truncation = test.log.truncateTo(4);
  test.append("other");
  diskReady.resolve();
  test.files.diskDelay = null;
  assertEquals(await synced, 0);
  await truncation;
  assertEquals(await test.log.sync(), 5);
});

Deno.test("truncation: truncated offsets are never reported as flushed afterward", async () => {
  const node = new TestManager();
  const log = node.open("t", 0, { flushMessages: 1 });
  const flushed: number[] = [];
  node.manager.onFlushed((_, endOffset) => void flushed.push(endOffset));
  node.append(log, "a");
  await log.sync();
  node.append(log, "b", "c");
  await node.manager.truncateTo(log, 1);
  await log.sync();
  assertEquals(flushed, [1, 1]);
});

Deno.test("truncation: no checkpoint refers to truncated offsets", async () => {
  const node = new TestManager();
  const log = node.open("t", 0, { ...SMALL, segmentBytes: 160, compact: true, delete: false });
  node.manager.start();
  const directory = node.manager.directories[0];
  for (let i = 0; i < 4; i++) {
    log.appendAsLeader(keyedBatch(["a=1"]).bytes, 0, "client");
    node.endIteration();
  }
  await log.sync();
  log.raiseHighWatermark(4);
  log.raiseLogStart(3);
  directory.setCleanedOffset(log, 3);
  await node.manager.io.checkpointsOf(directory).writeAll();
  assertEquals(await node.manager.truncateTo(log, 2), true);
  assertEquals(directory.cleanedOffset(log), 2);
  const { state } = node.crashed().manager.directories[0];
  assertEquals(state.cleanedOffsets.get("t-0")?.offset, 2);
  assertEquals(state.highWatermarks.get("t-0")?.offset, 2);
  assertEquals(state.recoveryPoints.get("t-0")?.offset, 2);
  assertEquals(state.logStartOffsets.get("t-0"), undefined);
  assert(!log.isOffline);
});

Deno.test("truncation: the journal restores producer state without reading the log", async () => {
  const test = new TestLog();
  const append = (producerId: number, sequence: number, transactional = false) =>
    test.appendBatch(producerBatch(producerId, 0, sequence, { transactional }).bytes);
  for (let sequence = 0; sequence < 3; sequence++) append(1, sequence);
  append(2, 0, true);
  test.log.producerState.enableJournal();
  for (let sequence = 3; sequence < 8; sequence++) append(1, sequence);
  test.endTransaction(2, 0, true);
  append(3, 0);
  const { producerState } = test.log;
  test.files.failure = (operation, path) =>
    operation === "read" ? new Error(`unexpected read of ${path}`) : null;
  await test.log.truncateTo(4);
  test.files.failure = () => null;
  const batchCounts = [...producerState.entries].map(([id, { batches }]) => [id, batches.length]);
  assertEquals([batchCounts, producerState.firstOpenOffset], [[[1, 3], [2, 1]], 3]);
  assertEquals(append(1, 0).duplicate, true);
  assertEquals(append(1, 3).firstOffset, 4);
  test.log.raiseHighWatermark(5);
  await test.log.truncateTo(2);
  assertEquals(producerState.entries.get(1)?.batches.length, 2, "rebuilt from the log");
});

Deno.test("truncation: at any offset, a retry is a duplicate only if its batch remains", async () => {
  const count = 3;
  const sequences = [0, 3, 6];
  for (let offset = 0; offset < count * sequences.length; offset++) {
    for (let highWatermark = 0; highWatermark <= offset + count; highWatermark++) {
      const test = new TestLog();
      test.log.producerState.enableJournal();
      const append = (sequence: number) =>
        test.appendBatch(producerBatch(1, 0, sequence, { count }).bytes);
      sequences.forEach(append);
      test.log.raiseHighWatermark(highWatermark);
      await test.log.truncateTo(offset);
      assertEquals(
        sequences.map((sequence) => append(sequence).duplicate),
        sequences.map((sequence) => sequence + count <= offset),
        `truncated to ${offset} at high watermark ${highWatermark}`,
      );
    }
  }
});

Deno.test("truncation: many segments are deleted incrementally, and the log stays intact", async () => {
  const test = logOf(200, SMALL);
  let nowMs = 0;
  // Each clock read takes 3 ms.
  test.clock.monotonic = () => nowMs += 3;
  const truncation = test.log.truncateTo(4);
  assert(test.log.logEndOffset > 4, "truncation did not yield to the event loop");
  for (let iterations = 0, end = test.log.logEndOffset; end > 4; iterations++) {
    assert(iterations < 200, "truncation makes no progress");
    assertEquals(test.values().length, end);
    test.clock.advance(0);
    await settle();
    end = test.log.logEndOffset;
  }
  assertEquals(await truncation, true);
  assertEquals(test.values(), valuesTo(4));
});

Deno.test("truncation: finishTruncation() completes it synchronously", async () => {
  const test = logOf(200, SMALL);
  let nowMs = 0;
  test.clock.monotonic = () => nowMs += 3;
  const truncation = test.log.truncateTo(4);
  assert(test.log.logEndOffset > 4);
  test.log.finishTruncation();
  assertEquals([test.log.logEndOffset, test.append("next").firstOffset], [4, 4]);
  test.clock.advance(0);
  await truncation;
  assertEquals(test.values(), [...valuesTo(4), "next"]);
});

for (const fully of [false, true]) {
  Deno.test(`truncation: a ${fully ? "full " : ""}truncation is retried until file descriptors are available`, async () => {
    for (let opened = 0; opened < 8; opened++) {
      const test = logOf(5, SMALL);
      let left = opened;
      test.files.failure = (operation, path) =>
        operation === "open" && left-- <= 0 ? new FileSystemError("EMFILE", path) : null;
      const { log } = test;
      const truncation = fully ? log.truncateFullyAndStartAt(20) : log.truncateTo(3);
      await settle();
      test.files.failure = () => null;
      test.clock.advance(100);
      await settle();
      test.clock.advance(100);
      await truncation;
      assertEquals([log.logEndOffset, log.isOffline], [fully ? 20 : 3, false]);
      const retained = fully ? [] : valuesTo(2);
      assertEquals(test.append("next").firstOffset, fully ? 20 : 3);
      assertEquals(test.values(), [...retained, "next"]);
      await test.reopen();
      assertEquals(test.values(), [...retained, "next"]);
    }
  });
}

Deno.test("truncation: a load that fails for lack of file descriptors is repeated", async () => {
  const test = logOf(5, { indexIntervalBytes: 0 });
  await test.reopen();
  test.files.evict();
  test.files.readDelay = (path) => Promise.reject(new FileSystemError("EMFILE", path));
  const truncation = test.log.truncateTo(4);
  await settle();
  test.files.readDelay = () => null;
  test.clock.advance(100);
  await settle();
  assertEquals([test.log.logEndOffset, test.log.isOffline], [4, false]);
  await truncation;
});

Deno.test("truncation: records restored by a power failure are not attributed to a later epoch", async () => {
  const test = logOf(4);
  await test.log.sync();
  const diskReady = Promise.withResolvers<void>();
  test.files.diskDelay = diskReady.promise;
  await test.log.truncateTo(4, false);
  test.log.appendAsLeader(textBatch(["other"]), 7, "client");
  test.log.flush();
  const persisted = test.log.leaderEpochs.persistInBackground();
  await settle();
  const lost = test.files.copy();
  lost.crash();
  const found = new TestLog({}, { clean: false }, lost);
  assertEquals(found.values(), valuesTo(8));
  assertEquals(found.log.leaderEpochs.all, [{ epoch: 0, startOffset: 0 }]);
  diskReady.resolve();
  await persisted;
  await test.log.sync();
  const retained = test.files.copy();
  retained.crash();
  const later = new TestLog({}, { clean: false }, retained);
  assertEquals(later.values(), [...valuesTo(4), "other"]);
  assertEquals(later.log.leaderEpochs.latestEpoch, 7);
});

Deno.test("truncation: a log that is closed while its truncation waits for the disk closes cleanly", async () => {
  const test = logOf(5, { indexIntervalBytes: 0 });
  await test.reopen();
  test.log.appendAsLeader(textBatch(["diverged"]), 7, "client");
  test.log.flush();
  test.files.evict();
  const diskReady = Promise.withResolvers<void>();
  test.files.readDelay = () => diskReady.promise;
  const interrupted = assertRejects(() => test.log.truncateTo(4), Error, "The log is closed");
  const closed = Promise.all([test.reopen(), interrupted]);
  await settle();
  diskReady.resolve();
  await closed;
  assertEquals(test.failures, []);
  assertEquals(test.values(), valuesTo(4));
  assertEquals(test.log.leaderEpochs.all, [{ epoch: 0, startOffset: 0 }]);
});

Deno.test("truncation: an epoch without records is removed from the file, and nothing else is written", async () => {
  const { log, files } = logOf(2);
  log.leaderEpochs.assign(9, 4);
  await log.syncs.leaderEpochs();
  const written = traceOf(files, "write");
  await log.truncateTo(4);
  assertEquals([written, log.leaderEpochs.isWritten], [[LEADER_EPOCH_CHECKPOINT], true]);
});

Deno.test("truncation: it waits for a busy disk only if it changes something and must be durable", async () => {
  const cases = [[2, true, true], [2, false, false], [4, true, false]] as const;
  for (const [offset, waitsForSync, waits] of cases) {
    const test = logOf(2);
    const log = await test.reopen();
    const resumeDisk = stallDisk(test.files);
    const work = [log.sync(), log.truncateTo(offset, waitsForSync)];
    assertEquals(await isPending(work[1]), waits);
    resumeDisk();
    await Promise.all(work);
  }
});

Deno.test("truncation: the fsync is skipped only if an empty log moves forward and no caller waits", async () => {
  const cases = [
    // What the log at offset 5 contains, the target, whether the caller waits, whether it is fsynced.
    ["nothing", 9, false, false],
    ["nothing", 9, true, true],
    ["nothing", 5, false, true],
    ["nothing", 4, false, true],
    ["a record", 9, false, true],
    ["an epoch", 9, false, true],
  ] as const;
  for (const [content, offset, waitsForSync, isSynced] of cases) {
    const test = new TestLog({}, { logStartOffset: 5 });
    if (content === "a record") test.append("a");
    if (content === "an epoch") {
      test.log.leaderEpochs.assign(1, 5);
      await test.log.syncs.leaderEpochs();
    }
    const synced = traceOf(test.files, "sync");
    await test.log.truncateFullyAndStartAt(offset, waitsForSync);
    await settle();
    assertEquals(synced.includes("topic-0"), isSynced, `${content}, to ${offset}`);
  }
});

Deno.test("truncation: a disk error takes the log offline, even during the replay of producers", async () => {
  for (const [operation, baseOffset] of [["rename", 6], ["read", 2]] as const) {
    const test = logOf(4, SMALL);
    const log = await test.reopen();
    test.files.remove(segmentFile(4, "snapshot"));
    failWith(test.files, "EIO", operation, segmentFile(baseOffset, "log"));
    await assertRejects(() => isPending(log.truncateTo(4)), KafkaError, "is offline");
    assertEquals([test.failures.length, log.leaderEpochs.isHeld], [1, false]);
  }
});

Deno.test("truncation: a retry for lack of file descriptors follows a backoff", async () => {
  const { log, files, clock } = logOf(2);
  failWith(files, "EMFILE", "open");
  const truncation = log.truncateFullyAndStartAt(20);
  files.failure = () => null;
  clock.advance(DESCRIPTOR_BACKOFF_MS - 1);
  await settle();
  assertEquals(log.logEndOffset, 4);
  clock.advance(1);
  await truncation;
  assertEquals(log.logEndOffset, 20);
});

Deno.test("truncation: a long replay of producers resumes where it has yielded", async () => {
  const { log, clock } = logOf(80);
  let nowMs = 0;
  clock.monotonic = () => nowMs += 5;
  const truncation = log.truncateTo(158, false);
  let yields = 0;
  for (; await isPending(truncation); clock.advance(0)) assertLess(++yields, 80);
  assertEquals([yields > 0, log.producerState.endOffset], [true, 158]);
});
