import { assert, assertEquals, assertMatch } from "../../lib/testing/assert.ts";
import { batchOfSize, producerBatch, TEST_TIME_MS } from "../testing/batches.ts";
import { TestLog } from "../testing/test_log.ts";

const RECORDS = 18;
/** Segments have eight records of 100 bytes, each but the first two with an index entry. */
const SEGMENTS = [0, 8, 16];

/** A log that was closed in order. */
async function closedLog(): Promise<TestLog> {
  const test = new TestLog({ segmentBytes: 800, indexIntervalBytes: 50 });
  for (let i = 0; i < RECORDS; i++) test.appendBatch(batchOfSize(100, TEST_TIME_MS + i));
  await test.log.close();
  return test;
}

const name = (offset: number, suffix: string) => `${String(offset).padStart(20, "0")}.${suffix}`;

/** What becomes of a file that holds entries; null: it is removed. */
const DAMAGES: Readonly<Record<string, (bytes: Uint8Array) => Uint8Array | null>> = {
  "missing": () => null,
  "garbage of its size": (bytes) => bytes.slice().fill(0xa5),
  "small garbage of its size": (bytes) => bytes.map((_, i) => i % 4 === 3 ? 77 - i : 0),
  "zeros of its size": (bytes) => new Uint8Array(bytes.length),
  "longer by a part of an entry": (bytes) => new Uint8Array([...bytes, 0, 0, 7]),
  "longer by zeros": (bytes) => new Uint8Array([...bytes, ...new Uint8Array(24)]),
  "that of another segment": (bytes) => bytes.map((byte, i) => i % 4 === 3 ? byte + 100 : byte),
};

/** Everything is found by its offset and by its time. */
function assertWhole({ log, ...test }: TestLog, what: string): void {
  for (let i = 0; i < RECORDS; i++) {
    const found = log.read(i, 1, Infinity, true);
    assert(found !== null, `${what}: offset ${i}`);
    assertEquals(log.findByTimestamp(TEST_TIME_MS + i)?.offset, i, `${what}: time ${i}`);
  }
  assertEquals(log.findMaxTimestamp()?.offset, RECORDS - 1, what);
  assertEquals(test.failures, []);
}

for (const suffix of ["index", "timeindex"]) {
  for (const [damage, change] of Object.entries(DAMAGES)) {
    for (const how of ["after a stop", "before the recovery point, after a kill"]) {
      Deno.test(`a ${suffix} that is ${damage} is built anew ${how}`, async () => {
        const isKill = how !== "after a stop";
        for (const base of isKill ? SEGMENTS.slice(0, -1) : SEGMENTS) {
          const test = await closedLog();
          const path = test.path(name(base, suffix));
          const before = test.files.readFile(path);
          const damaged = change(before);
          if (damaged === null) test.files.remove(path);
          else test.files.put(path, damaged);
          test.crash(isKill ? { recoveryPoint: RECORDS } : { clean: true });
          const what = `segment ${base}`;
          assertWhole(test, what);
          assertEquals(test.files.readFile(path).toHex(), before.toHex(), what);
          assert(test.reports.every((text) => text.includes("anew")), test.reports.join());
        }
      });
    }
  }
}

for (const [damage, change] of Object.entries(DAMAGES)) {
  Deno.test(`indexes that are ${damage} are built anew past the recovery point, after a kill`, async () => {
    const test = await closedLog();
    for (const base of SEGMENTS) {
      for (const suffix of ["index", "timeindex"]) {
        const path = test.path(name(base, suffix));
        const damaged = change(test.files.readFile(path));
        if (damaged === null) test.files.remove(path);
        else test.files.put(path, damaged);
      }
    }
    test.crash({ recoveryPoint: 0 });
    assertWhole(test, damage);
  });
}

Deno.test("a timeindex that is empty is built anew, an empty index of offsets leads to the beginning", async () => {
  for (const suffix of ["index", "timeindex"]) {
    const test = await closedLog();
    test.files.put(test.path(name(8, suffix)), new Uint8Array());
    test.crash({ clean: true });
    assertWhole(test, suffix);
    assertEquals(test.reports.length, suffix === "index" ? 0 : 1);
  }
});

Deno.test("indexes of segments whose records have no time, or one from 1970, are right as they are", async () => {
  for (const timestamp of [-1, 0]) {
    const test = new TestLog({ segmentBytes: 300, indexIntervalBytes: 50 });
    for (let i = 0; i < 8; i++) test.appendBatch(batchOfSize(100, timestamp));
    await test.reopen();
    assertEquals(test.reports, [], `time ${timestamp}`);
  }
});

/** Has the disk tell which of a log's indexes are read from now on, each once, in order. */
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

Deno.test("opening a log, retention and look-ups read no more indexes than they need", async () => {
  const closed = await closedLog();
  closed.files = closed.files.copy();
  const read = indexesRead(closed);
  const test = new TestLog(
    { segmentBytes: 800, indexIntervalBytes: 50, retentionMs: 1000 },
    { highWatermark: RECORDS },
    closed.files,
  );
  const take = () => read.splice(0).sort();
  assertEquals(take(), [name(16, "index"), name(16, "timeindex")], "the end of the log");
  assertEquals(test.log.enforceRetention(), []);
  assertEquals(take(), [name(0, "timeindex")], "retention looks at the oldest segment");
  assertEquals(test.read(12, 1)?.byteLength, 100);
  assertEquals(take(), [name(8, "index")], "a read by offset");
  assertEquals(test.log.findByTimestamp(TEST_TIME_MS + 3)?.offset, 3);
  assertEquals(take(), [name(0, "index")], "a look-up by time, where the time index is known");
  test.clock.advance(2000);
  assertEquals(test.log.enforceRetention(), [{ count: 3, reason: "retention.ms" }]);
});

Deno.test("a hole in the middle of a large index is found when it is met, and mended", async () => {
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
  assertMatch(test.reports[0], /^.*\.index says that .*: building the indexes of segment 0 anew$/);
  assertEquals(test.files.readFile(path), before);
});

Deno.test("an index that somebody removes while its segment is written is built anew", async () => {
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

/** The sizes in bytes that Kafka gives the indexes of an active segment, and leaves them with when killed. */
const SET_ASIDE = { index: 10_485_760, timeindex: 10_485_756 };

Deno.test("indexes with room that a killed Kafka had set aside are cut to their entries", async () => {
  // None, some, and as many as are read at once.
  for (const records of [1, 5, 513]) {
    for (const clean of [false, true]) {
      const test = new TestLog({ indexIntervalBytes: 0 });
      for (let i = 0; i < records; i++) test.appendBatch(batchOfSize(100, TEST_TIME_MS + i));
      await test.log.close();
      const exact = Object.entries(SET_ASIDE).map(([suffix, size]) => {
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
      // After a kill that is as it has to be, after an orderly stop it is odd.
      assertEquals(test.reports.length > 0, clean, `${records} records: ${test.reports}`);
    }
  }
});

Deno.test("an index of a closed segment with room behind its entries is cut when it is used", async () => {
  const test = await closedLog();
  const path = test.path(name(0, "index"));
  const before = test.files.readFile(path);
  const bytes = new Uint8Array(SET_ASIDE.index);
  bytes.set(before);
  test.files.put(path, bytes);
  test.crash({ clean: true });
  assertWhole(test, "with room");
  assertEquals(test.files.readFile(path), before);
});

Deno.test("an index of aborted transactions that is torn, or holds zeros, is built anew", async () => {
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

Deno.test("a power loss may leave zeros in that index, and a torn batch in the log", async () => {
  for (const hasCopies of [false, true]) {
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
    test.crash({ hasCopies });
    assertEquals(test.log.logEndOffset, 3);
    assertEquals(test.files.readFile(path), before.slice(0, before.length / 2));
  }
});
