import { assert, assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { waitUntil } from "../../lib/testing/wait.ts";
import type { LogConfig } from "../log/log_config.ts";
import { producerBatch, TEST_TIME_MS } from "../testing/batches.ts";
import { settle } from "../testing/settle.ts";
import { TestLog, valuesIn } from "../testing/test_log.ts";
import { CONCURRENT_LOADS_MAX, DiskLoads } from "./disk_loads.ts";
import { attempt, UncachedError } from "./nonblocking_read.ts";

/** A log that is reopened with nothing in any cache. */
class ColdLog extends TestLog {
  readonly blockingReads: string[] = [];

  static async of(config: Partial<LogConfig>, fill: (test: TestLog) => void): Promise<ColdLog> {
    const test = new ColdLog(config);
    fill(test);
    await test.reopen({ highWatermark: test.log.logEndOffset });
    test.files.evict();
    test.files.onBlockingRead = (path) => test.blockingReads.push(path);
    return test;
  }

  run<T>(work: () => T): T | Promise<T> {
    return this.log.newRead().run(work);
  }
}

const LARGE = "x".repeat(100_000);

Deno.test("nonblocking read: cached data is returned synchronously", async () => {
  const test = await ColdLog.of({}, (log) => log.append("a"));
  const cold = test.run(() => valuesIn(test.read(0)));
  assert(cold instanceof Promise);
  assertEquals(await cold, ["a"]);
  assertEquals(test.run(() => valuesIn(test.read(0))), ["a"]);
  assertEquals(test.blockingReads, []);
});

Deno.test("nonblocking read: bytes that were loaded before a truncation are not used", async () => {
  const test = await ColdLog.of({}, (log) => log.append("old"));
  const read = test.log.newRead();
  const work = () => valuesIn(test.read(0));
  await assertThrows(() => attempt(read, work), UncachedError).load();
  await test.log.truncateTo(0);
  test.append("new");
  test.log.flush(false);
  test.files.evict();
  assertEquals(await read.run(work), ["new"]);
});

Deno.test("nonblocking read: a long scan takes few attempts, and ends despite eviction", async () => {
  const fill = (log: TestLog) => {
    for (let i = 0; i < 80; i++) log.append(LARGE);
    log.appendAt(TEST_TIME_MS + 2, "last");
  };
  for (const retainsPages of [true, false]) {
    const test = await ColdLog.of({}, fill);
    test.files.retainsLoadedPages = retainsPages;
    let attempts = 0;
    const found = await test.run(() => {
      attempts++;
      return test.log.findByTimestamp(TEST_TIME_MS + 1);
    });
    assertEquals(found?.offset, 80);
    if (retainsPages) assertEquals([test.blockingReads, attempts < 20], [[], true]);
  }
});

Deno.test("nonblocking read: a scan that starts before an earlier load also reads ahead", async () => {
  const test = await ColdLog.of({}, (log) => {
    for (let i = 0; i < 40; i++) log.append(LARGE);
  });
  const segment = test.log.segments.first;
  const block = new Uint8Array(8 * 1024);
  await test.run(() => {
    segment.readInto(block, segment.size - block.length);
    for (let at = 0; at < segment.size; at += block.length) segment.readInto(block, at);
  });
  assertEquals(test.blockingReads, []);
});

Deno.test("nonblocking read: aborted transactions come from an uncached index", async () => {
  const test = await ColdLog.of({}, (log) => {
    log.appendBatch(producerBatch(9, 0, 0, { transactional: true }).bytes);
    log.endTransaction(9, 0, false);
  });
  test.files.retainsLoadedPages = false;
  const aborted = await test.run(() => test.log.abortedTransactions(test.read(0)!, 0));
  assertEquals([aborted.map(({ producerId }) => producerId), test.blockingReads], [[9], []]);
});

Deno.test("nonblocking read: a segment is loaded before its corrupt index is rebuilt", async () => {
  const test = await ColdLog.of({ segmentBytes: 450_000 }, (log) => {
    for (let i = 0; i < 6; i++) log.append(`${i}${LARGE}`);
  });
  const [, indexPath] = test.log.segments.first.paths;
  test.files.put(indexPath, new Uint8Array(test.files.status(indexPath)!.size));
  const [value] = await test.run(() => valuesIn(test.read(2, 1)));
  assertEquals([value[0], test.reports.length, test.blockingReads], ["2", 1, []]);
});

Deno.test("readahead: a sequential reader finds its next slices cached", async () => {
  const test = await ColdLog.of({}, (log) => {
    for (let i = 0; i < 40; i++) log.append(LARGE);
  });
  const readCached = (offset: number) => {
    const slice = test.read(offset, 500_000)!;
    test.log.requireCached(slice);
    return slice;
  };
  const first = await test.run(() => readCached(0));
  const isCached = (position: number) => first.segment.isCached(position, 500_000);
  assert(!isCached(1_000_000));
  first.readAhead();
  await waitUntil(() => isCached(500_000) && isCached(1_000_000));
  assert(!isCached(3_000_000), "readahead is limited");
});

Deno.test("disk loads: a lookup does not wait for the queued records of other readers", async () => {
  const test = await ColdLog.of({}, (log) => {
    for (let i = 0; i < 120; i++) log.append(LARGE);
  });
  const { first } = test.log.segments;
  const loads: (() => void)[] = [];
  test.files.readDelay = () => new Promise((resolve) => loads.push(resolve));
  for (const position of [0, 4_000_000, 8_000_000]) {
    const read = test.log.newRead();
    void read.run(() => first.requireCached(position, 3_900_000));
  }
  let hasFound = false;
  void Promise.resolve(test.run(() => first.readInto(new Uint8Array(1), 12_000_000))).then(() =>
    hasFound = true
  );
  let completed = 0;
  for (await settle(); !hasFound; await settle()) loads[completed++]();
  assert(completed <= CONCURRENT_LOADS_MAX + 1, `the lookup ended after ${completed} reads`);
});

Deno.test("disk loads: readers take turns, and one with a short queue still reads ahead", async () => {
  const test = await ColdLog.of({}, (log) => {
    for (let i = 0; i < 160; i++) log.append(LARGE);
  });
  const { first } = test.log.segments;
  const loads: (() => void)[] = [];
  test.files.readDelay = () => new Promise((resolve) => loads.push(resolve));
  const greedy = {};
  const modest = {};
  for (const position of [0, 4_000_000, 8_000_000]) {
    void test.log.newRead(greedy).run(() => first.requireCached(position, 3_900_000));
  }
  const chunkBytes = 256 * 1024;
  const position = 50 * chunkBytes;
  void test.log.newRead(modest).run(() => first.requireCached(position, chunkBytes));
  first.readAhead(position + chunkBytes, chunkBytes, modest);
  for (let i = 0; i < CONCURRENT_LOADS_MAX + 2 * 5; i++) {
    await settle();
    loads[i]();
  }
  await settle();
  assert(first.isCached(position, 5 * chunkBytes));
});

Deno.test("duplicates: a retry whose batches are uncached times out until they are loaded", async () => {
  const batch = (sequence: number) => producerBatch(9, 0, sequence).bytes;
  const test = await ColdLog.of({}, (log) => [0, 1, 2].forEach((i) => log.appendBatch(batch(i))));
  test.files.retainsLoadedPages = false;
  const error = assertThrows(() => test.appendBatch(batch(1)), UncachedError);
  assertEquals(error.errorName, "REQUEST_TIMED_OUT");
  await waitUntil(() => test.log.producerState.entries.get(9)!.batches.length === 3);
  const { duplicate, firstOffset } = test.appendBatch(batch(1));
  assertEquals([duplicate, firstOffset, test.log.logEndOffset], [true, 1, 3]);
  assertEquals(test.blockingReads, []);
});

Deno.test("disk loads: a hung log directory occupies only its share of the threads", async () => {
  const loads = new DiskLoads(new ManualClock(), 2);
  const { promise: hung, resolve } = Promise.withResolvers<number>();
  let started = 0;
  const reads = Array.from({ length: 20 }, (_, i) =>
    loads.run(`/a/t-${i}/0.log`, () => {
      started++;
      return hung;
    }));
  assertEquals(await loads.run("/b/t-0/0.log", () => Promise.resolve(5)), 5);
  assertEquals([started, loads.of("/a").pending], [CONCURRENT_LOADS_MAX / 2, 20]);
  resolve(1);
  await Promise.all(reads);
  assertEquals([loads.of("/a").pending, loads.of("/a").bytes], [0, 20]);
});
