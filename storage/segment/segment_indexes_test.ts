import { assert, assertEquals, assertMatch } from "../../lib/testing/assert.ts";
import { batchOfSize, producerBatch, TEST_TIME_MS } from "../testing/batches.ts";
import { TestLog } from "../testing/test_log.ts";

const RECORDS = 18;
/** Each segment has eight 100-byte batches, all indexed except the first two. */
const SEGMENTS = [0, 8, 16];

/** Creates a log and closes it cleanly. */
async function closedLog(): Promise<TestLog> {
  const test = new TestLog({ segmentBytes: 800, indexIntervalBytes: 50 });
  for (let i = 0; i < RECORDS; i++) test.appendBatch(batchOfSize(100, TEST_TIME_MS + i));
  await test.log.close();
  return test;
}

const name = (offset: number, suffix: string) => `${String(offset).padStart(20, "0")}.${suffix}`;

/** Ways to corrupt an index file. Returning null deletes the file. */
const CORRUPTIONS: Readonly<Record<string, (bytes: Uint8Array) => Uint8Array | null>> = {
  "missing": () => null,
  "filled with garbage": (bytes) => bytes.slice().fill(0xa5),
  "filled with small garbage values": (bytes) => bytes.map((_, i) => i % 4 === 3 ? 77 - i : 0),
  "filled with zeros": (bytes) => new Uint8Array(bytes.length),
  "extended by a partial entry": (bytes) => new Uint8Array([...bytes, 0, 0, 7]),
  "padded with zeros": (bytes) => new Uint8Array([...bytes, ...new Uint8Array(24)]),
  "from another segment": (bytes) => bytes.map((byte, i) => i % 4 === 3 ? byte + 100 : byte),
};

/** Asserts that every record can be found by offset and by timestamp. */
function assertIntact({ log, ...test }: TestLog, label: string): void {
  for (let i = 0; i < RECORDS; i++) {
    const found = log.read(i, 1, Infinity, true);
    assert(found !== null, `${label}: offset ${i}`);
    assertEquals(log.findByTimestamp(TEST_TIME_MS + i)?.offset, i, `${label}: time ${i}`);
  }
  assertEquals(log.findMaxTimestamp()?.offset, RECORDS - 1, label);
  assertEquals(test.failures, []);
}

for (const suffix of ["index", "timeindex"]) {
  for (const [corruption, change] of Object.entries(CORRUPTIONS)) {
    for (const scenario of ["after a clean shutdown", "below the recovery point after a crash"]) {
      Deno.test(`a .${suffix} file that is ${corruption} is rebuilt ${scenario}`, async () => {
        const isCrash = scenario !== "after a clean shutdown";
        for (const base of isCrash ? SEGMENTS.slice(0, -1) : SEGMENTS) {
          const test = await closedLog();
          const path = test.path(name(base, suffix));
          const before = test.files.readFile(path);
          const corrupt = change(before);
          if (corrupt === null) test.files.remove(path);
          else test.files.put(path, corrupt);
          test.crash(isCrash ? { recoveryPoint: RECORDS } : { clean: true });
          const label = `segment ${base}`;
          assertIntact(test, label);
          assertEquals(test.files.readFile(path).toHex(), before.toHex(), label);
          assert(test.reports.every((text) => text.includes("rebuilding")), test.reports.join());
        }
      });
    }
  }
}

for (const [corruption, change] of Object.entries(CORRUPTIONS)) {
  Deno.test(`indexes that are ${corruption} are rebuilt above the recovery point after a crash`, async () => {
    const test = await closedLog();
    for (const base of SEGMENTS) {
      for (const suffix of ["index", "timeindex"]) {
        const path = test.path(name(base, suffix));
        const corrupt = change(test.files.readFile(path));
        if (corrupt === null) test.files.remove(path);
        else test.files.put(path, corrupt);
      }
    }
    test.crash({ recoveryPoint: 0 });
    assertIntact(test, corruption);
  });
}

Deno.test("an empty time index is rebuilt, and an empty offset index is valid", async () => {
  for (const suffix of ["index", "timeindex"]) {
    const test = await closedLog();
    test.files.put(test.path(name(8, suffix)), new Uint8Array());
    test.crash({ clean: true });
    assertIntact(test, suffix);
    assertEquals(test.reports.length, suffix === "index" ? 0 : 1);
  }
});

Deno.test("indexes of segments with no timestamps or timestamp 0 are not rebuilt", async () => {
  for (const timestamp of [-1, 0]) {
    const test = new TestLog({ segmentBytes: 300, indexIntervalBytes: 50 });
    for (let i = 0; i < 8; i++) test.appendBatch(batchOfSize(100, timestamp));
    await test.reopen();
    assertEquals(test.reports, [], `time ${timestamp}`);
  }
});

/** Returns a live list of the index files that are read from now on, without duplicates. */
function indexesRead({ files }: TestLog): string[] {
  const read: string[] = [];
  files.failure = (operation, path) => {
    const name = path.split("/").at(-1)!;
    if (operation === "read" && /\.(time)?index$/.test(name) && !read.includes(name)) {
      read.push(name);
    }
    return null;
  };
  return read;
}

Deno.test("loading, retention and lookups read only the indexes that they need", async () => {
  const closed = await closedLog();
  closed.files = closed.files.copy();
  const read = indexesRead(closed);
  const test = new TestLog(
    { segmentBytes: 800, indexIntervalBytes: 50, retentionMs: 1000 },
    { highWatermark: RECORDS },
    closed.files,
  );
  const take = () => read.splice(0).sort();
  assertEquals(
    take(),
    [name(16, "index"), name(16, "timeindex")],
    "loading reads the active segment's indexes",
  );
  assertEquals(test.log.enforceRetention(), []);
  assertEquals(take(), [name(0, "timeindex")], "retention checks the oldest segment");
  assertEquals(test.read(12, 1)?.byteLength, 100);
  assertEquals(take(), [name(8, "index")], "a read by offset");
  assertEquals(test.log.findByTimestamp(TEST_TIME_MS + 3)?.offset, 3);
  assertEquals(take(), [name(0, "index")], "a timestamp lookup with a cached time index");
  test.clock.advance(2000);
  assertEquals(test.log.enforceRetention(), [{ count: 3, reason: "retention.ms" }]);
});

Deno.test("a hole in a large index is detected and repaired when a lookup reaches it", async () => {
  const test = new TestLog({ indexIntervalBytes: 0 });
  const batch = batchOfSize(70);
  const count = 4000;
  for (let i = 0; i < count; i++) test.log.appendAsLeader(batch.slice(), 0, "client");
  test.log.flush();
  await test.log.close();
  const path = test.path(name(0, "index"));
  const before = test.files.readFile(path);
  test.files.put(path, before.slice().fill(0, 8192, 12_288));
  test.crash({ clean: true });
  assertEquals(test.reports, []);
  for (let offset = 0; offset < count; offset += 250) {
    assertEquals(test.records(offset, 70)[0].offset, offset);
  }
  assertEquals(test.reports.length, 1);
  assertMatch(
    test.reports[0],
    /^.*\.index has an invalid entry: .*; rebuilding the indexes of segment 0$/,
  );
  assertEquals(test.files.readFile(path), before);
});

Deno.test("an index of the active segment that is deleted externally is rebuilt", async () => {
  const test = new TestLog({ indexIntervalBytes: 0 });
  const batch = batchOfSize(70);
  for (let i = 0; i < 2000; i++) {
    if (i === 1000) test.files.remove(test.path(name(0, "index")));
    test.log.appendAsLeader(batch.slice(), 0, "client");
  }
  assertEquals(test.records(1500, 70)[0].offset, 1500);
  await test.log.close();
  assertEquals(test.files.readFile(test.path(name(0, "index"))).length, 1999 * 8);
  assertEquals([test.reports.length, test.failures], [1, []]);
});

/** The sizes to which Kafka preallocates an active segment's indexes. They remain after a crash. */
const PREALLOCATED_BYTES = { index: 10_485_760, timeindex: 10_485_756 };

Deno.test("preallocated indexes left by a Kafka crash are trimmed to their entries", async () => {
  // No entries, a few, and exactly one page.
  for (const records of [1, 5, 513]) {
    for (const clean of [false, true]) {
      const test = new TestLog({ indexIntervalBytes: 0 });
      for (let i = 0; i < records; i++) test.appendBatch(batchOfSize(100, TEST_TIME_MS + i));
      await test.log.close();
      const exact = Object.entries(PREALLOCATED_BYTES).map(([suffix, size]) => {
        const path = test.path(name(0, suffix));
        const entries = test.files.readFile(path);
        const bytes = new Uint8Array(size);
        bytes.set(entries);
        test.files.put(path, bytes);
        return [path, entries] as const;
      });
      test.crash({ clean, recoveryPoint: records });
      const last = records - 1;
      assertEquals(test.records(last)[0].offset, last);
      assertEquals(test.log.findByTimestamp(TEST_TIME_MS + last)?.offset, last);
      await test.log.close();
      for (const [path, entries] of exact) assertEquals(test.files.readFile(path), entries, path);
      // Padding is expected after a crash, so it is reported only after a clean shutdown.
      assertEquals(test.reports.length > 0, clean, `${records} records: ${test.reports}`);
    }
  }
});

Deno.test("a padded index of a closed segment is trimmed on first use", async () => {
  const test = await closedLog();
  const path = test.path(name(0, "index"));
  const before = test.files.readFile(path);
  const bytes = new Uint8Array(PREALLOCATED_BYTES.index);
  bytes.set(before);
  test.files.put(path, bytes);
  test.crash({ clean: true });
  assertIntact(test, "padded index");
  assertEquals(test.files.readFile(path), before);
});

Deno.test("a torn or zeroed transaction index is rebuilt", async () => {
  const torn = (bytes: Uint8Array) => bytes.slice(0, -1);
  const zeros = (bytes: Uint8Array) => new Uint8Array(bytes.length);
  for (const [aborted, change] of [[2, torn], [2, zeros], [1, zeros]] as const) {
    const test = new TestLog();
    for (let producerId = 1; producerId <= aborted; producerId++) {
      test.appendBatch(producerBatch(producerId, 0, 0, { transactional: true }).bytes);
      test.endTransaction(producerId, 0, false);
    }
    await test.log.close();
    const path = test.path(name(0, "txnindex"));
    const before = test.files.readFile(path);
    assertEquals(before.length, 34 * aborted);
    test.files.put(path, change(before));
    test.crash({ clean: true });
    assertEquals(test.files.readFile(path), before);
    assertEquals(test.reports.length, 1);
  }
});

Deno.test("recovery handles a zeroed transaction index together with a torn batch", async () => {
  for (const hasCompleteReplica of [false, true]) {
    const test = new TestLog();
    for (const producerId of [1, 2]) {
      test.appendBatch(producerBatch(producerId, 0, 0, { transactional: true }).bytes);
      test.endTransaction(producerId, 0, false);
    }
    await test.log.close();
    const [path, log] = ["txnindex", "log"].map((suffix) => test.path(name(0, suffix)));
    const before = test.files.readFile(path);
    test.files.put(path, new Uint8Array(before.length));
    test.files.put(log, test.files.readFile(log).slice(0, -1));
    test.crash({ hasCompleteReplica });
    assertEquals(test.log.logEndOffset, 3);
    assertEquals(test.files.readFile(path), before.slice(0, before.length / 2));
  }
});
