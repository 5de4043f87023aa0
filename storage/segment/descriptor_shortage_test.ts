/** Tests logs in a process that has run out of file descriptors (EMFILE). */
import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { FileSystemError } from "../../lib/testing/memory_files.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { endTxnMarkerBatch } from "../../protocol/records/end_txn_marker.ts";
import type { PartitionLog } from "../log/log.ts";
import { DEFAULT_LOG_CONFIG } from "../log/log_config.ts";
import { batchOfSize, producerBatch } from "../testing/batches.ts";
import { settle } from "../testing/settle.ts";
import { TestLog, valuesIn } from "../testing/test_log.ts";
import { TestManager } from "../testing/test_manager.ts";

const LONG_MS = 10_000;
const ONE_OPEN_FILE = 1;

/** Makes every open fail with EMFILE until the returned function is called. */
function exhaust(files: TestLog["files"]): () => void {
  files.failure = (operation, path) =>
    operation === "open" ? new FileSystemError("EMFILE", path) : null;
  return () => files.failure = () => null;
}

const errorOf = (run: () => unknown) => assertThrows(run, KafkaError).errorName;

for (const flushMessages of [Infinity, 1]) {
  Deno.test(`EMFILE: acknowledgments wait for a file descriptor (flush.messages=${flushMessages})`, async () => {
    const test = new TestManager();
    const flushed: number[] = [];
    test.manager.onFlushed((_, endOffset) => void flushed.push(endOffset));
    const log = test.open("t", 0, { flushMessages });
    const restore = exhaust(test.files);
    test.append(log, "a");
    await settle();
    test.clock.advance(LONG_MS);
    test.endIteration();
    await settle();
    assertEquals([flushed, log.isOffline], [[], false]);

    restore();
    test.clock.advance(LONG_MS);
    test.endIteration();
    await settle();
    test.clock.advance(LONG_MS);
    await settle();
    assertEquals([flushed, log.isOffline], [[1], false]);
    assertEquals(test.crashed().open("t").logEndOffset, 1);
  });
}

Deno.test("EMFILE: a segment roll fails, and appends later resume at the same offset", () => {
  const test = new TestLog({ segmentBytes: 100 });
  test.appendBatch(batchOfSize(100));
  const restore = exhaust(test.files);
  for (let i = 0; i < 3; i++) {
    assertEquals(errorOf(() => test.appendBatch(batchOfSize(100))), "KAFKA_STORAGE_ERROR");
  }
  assertEquals([test.log.logEndOffset, test.log.isOffline], [1, false]);
  restore();
  for (let i = 1; i < 4; i++) assertEquals(test.appendBatch(batchOfSize(100)).firstOffset, i);
  test.crash();
  assertEquals(test.records().map(({ offset }) => offset), [0, 1, 2, 3]);
});

Deno.test("EMFILE: appends to an open segment succeed and can be read by offset", () => {
  const test = new TestLog({ indexIntervalBytes: 0 });
  test.append("0");
  const restore = exhaust(test.files);
  for (let i = 1; i < 3000; i++) assertEquals(test.append(`${i}`).firstOffset, i);
  restore();
  test.append("3000");
  for (const offset of [0, 1, 1500, 3000]) {
    assertEquals(valuesIn(test.read(offset, 1)), [`${offset}`]);
  }
});

Deno.test("EMFILE: a failed abort leaves the transaction open and can be retried", () => {
  const test = new TestLog();
  test.appendBatch(producerBatch(1, 0, 0, { transactional: true }).bytes);
  const restore = exhaust(test.files);
  const marker = () =>
    endTxnMarkerBatch({ committed: false, coordinatorEpoch: 0, timestamp: 1 }, 1, 0);
  const abort = () => test.log.appendAsLeader(marker(), 0, "coordinator");
  assertEquals(errorOf(abort), "KAFKA_STORAGE_ERROR");
  assertEquals([test.log.logEndOffset, test.log.producerState.firstOpenOffset], [1, 0]);
  restore();
  abort();
  test.log.flush();
  assertEquals([test.log.logEndOffset, test.log.producerState.firstOpenOffset], [2, undefined]);
  const aborted = test.log.abortedTransactions(test.read(0)!, 0);
  assertEquals(aborted.map(({ producerId, lastOffset }) => [producerId, lastOffset]), [[1, 1]]);
});

Deno.test("EMFILE: removal of a deleted partition's directory is retried", async () => {
  const test = new TestManager();
  test.append(test.open("t"), "a");
  test.manager.delete({ topic: "t", partition: 0 });
  test.endIteration();
  const fail = (path: string) => new FileSystemError("EMFILE", path);
  test.files.failure = (operation, path) => operation === "remove" ? fail(path) : null;
  test.clock.advance(DEFAULT_LOG_CONFIG.fileDeleteDelayMs);
  await settle();
  assertEquals(test.directoryNames().length, 1);
  test.files.failure = () => null;
  test.clock.advance(DEFAULT_LOG_CONFIG.fileDeleteDelayMs);
  await settle();
  assertEquals([test.directoryNames(), test.manager.directories[0].isOffline], [[], false]);
});

Deno.test("EMFILE: a read fails and can be retried", async () => {
  const filled = new TestManager(undefined, undefined, ONE_OPEN_FILE);
  for (const topic of ["a", "b"]) filled.append(filled.open(topic), topic);
  const test = await filled.restarted();
  const [a, b] = ["a", "b"].map((topic) => test.open(topic));
  const read = (log: PartitionLog) => valuesIn(log.read(0, 1000, 1, true));
  assertEquals(read(a), ["a"]);
  const restore = exhaust(test.files);
  assertEquals([errorOf(() => read(b)), b.isOffline], ["KAFKA_STORAGE_ERROR", false]);
  restore();
  assertEquals([read(a), read(b)], [["a"], ["b"]]);
});
