import { assert, assertEquals, assertMatch } from "../../lib/testing/assert.ts";
import { fc } from "../../lib/testing/fast_check.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { batchOfSize, producerBatch, TEST_TIME_MS } from "../testing/batches.ts";
import {
  BATCH,
  damageOf,
  flip,
  jobOf,
  logName,
  offsets,
  rewrite,
  segmented,
  upTo,
} from "../testing/segmented_log.ts";
import { TestLog } from "../testing/test_log.ts";
import { recoverLog } from "./recover_log.ts";

Deno.test("recovery: a header of which a page was not written is torn", () => {
  const test = segmented(5);
  rewrite(test, 3, (bytes) => void bytes.fill(0, BATCH + 14));
  assertEquals(offsets(new TestLog({ ...test.config }, { clean: false }, test.files)), upTo(4));
});

Deno.test("torn: the end of a segment is cut and told, and the segments after it stay", () => {
  const cutShort = (bytes: Uint8Array) => bytes.slice(0, 2 * BATCH + 30);
  const zeros = (bytes: Uint8Array) => void bytes.fill(0, 2 * BATCH);
  for (const change of [cutShort, zeros]) {
    const test = segmented(12);
    rewrite(test, 3, change);
    test.crash({ recoveryPoint: 3 });
    const rest = [...upTo(5), ...upTo(12).slice(6)];
    assertEquals(offsets(test), rest);
    assertEquals(test.reports.length, 1);
    assertMatch(
      test.reports[0],
      /^dropped \d+ bytes .* from segment 3; missing offsets: 1 \(offset 5\)$/,
    );
    test.append("next");
    test.crash();
    assertEquals(offsets(test), [...rest, 12]);
  }
});

Deno.test("torn: a batch whose last pages were not written is no damage", () => {
  const test = new TestLog({ segmentBytes: 20_000 });
  for (const size of [BATCH, 14_000, BATCH, 14_000, BATCH]) test.appendBatch(batchOfSize(size));
  assertEquals(test.log.segments.count, 2);
  rewrite(test, 0, (bytes) => void bytes.fill(0, 8192));
  test.crash();
  assertEquals(offsets(test), [0, 3, 4]);
});

Deno.test("torn: zeros set aside for a whole segment are cut off", () => {
  const test = segmented(4);
  rewrite(test, 3, (bytes) => {
    const set = new Uint8Array(5_000_000);
    set.set(bytes);
    return set;
  });
  test.crash();
  assertEquals(offsets(test), upTo(4));
  assertEquals(test.files.readFile(test.path(logName(3))).length, BATCH);
});

Deno.test("torn: what lies before the log's start is missed by nobody", () => {
  const test = segmented(5);
  rewrite(test, 3, (bytes) => bytes.slice(0, BATCH + 50));
  test.crash({ logStartOffset: 50, recoveryPoint: 50 });
  assertEquals([test.log.logStartOffset, test.log.logEndOffset], [50, 50]);
});

Deno.test("torn: what was cut off before the recovery point is not back when the power is lost", () => {
  const test = segmented(4);
  rewrite(test, 3, (bytes) => Uint8Array.of(...bytes, ...new Uint8Array(50)));
  recoverLog(test.files, jobOf(test, { recoveryPoint: 4 }), { tell() {}, isAborted: () => false });
  test.files.crash();
  assertEquals(test.files.readFile(test.path(logName(3))).length, BATCH);
});

Deno.test("torn: later segments without a whole batch are emptied whatever the damage", () => {
  const test = segmented(9);
  rewrite(test, 3, flip(2 * BATCH + 70));
  rewrite(test, 6, (bytes) => void bytes.fill(9));
  test.crash();
  assertEquals(offsets(test), upTo(5));
});

Deno.test("torn: a batch that is a record's value is not taken for one of the log's", () => {
  const inner = batchOfSize(BATCH);
  new BatchView(inner).baseOffset = 5;
  const value = Uint8Array.of(...inner, ...new Uint8Array(200).fill(7));
  const test = new TestLog();
  for (let i = 0; i < 3; i++) test.appendBatch(batchOfSize(BATCH));
  test.appendBatch(buildBatch([{ timestamp: TEST_TIME_MS, value }]));
  rewrite(test, 0, (bytes) => bytes.slice(0, -20));
  test.crash();
  assertEquals(offsets(test), upTo(3));
});

Deno.test("torn: what a crash left is found again when recovery itself is killed", () => {
  const rest = [...upTo(5), ...upTo(12).slice(6)];
  for (let operations = 0;; operations++) {
    const test = segmented(12);
    rewrite(test, 3, (bytes) => bytes.slice(0, 2 * BATCH + 30));
    const job = jobOf(test, {});
    let left = operations;
    test.files.failure = (operation) =>
      ["write", "remove", "rename"].includes(operation) && left-- <= 0 ? new Error("killed") : null;
    let done = true;
    try {
      recoverLog(test.files, job, { tell() {}, isAborted: () => false });
    } catch {
      done = false;
    }
    test.crash();
    assertEquals(offsets(test), rest, `killed after ${operations} operations`);
    if (done) return assert(operations > 5);
  }
});

const PAGE = 4096;

/** A log of one segment with a batch of each of these sizes, one record in each. */
function logOf(sizes: readonly number[]): TestLog {
  const test = new TestLog({ indexIntervalBytes: 1000 });
  for (const size of sizes) test.appendBatch(batchOfSize(size, TEST_TIME_MS));
  return test;
}

/** Has pages of the log never written. */
const withoutPages = (pages: readonly number[]) => (bytes: Uint8Array) => {
  for (const page of pages) bytes.fill(0, page * PAGE, (page + 1) * PAGE);
};

/** Positions of batches of these sizes, and which of them need none of these pages. */
function untouched(sizes: readonly number[], pages: readonly number[]): number[] {
  let end = 0;
  return sizes.flatMap((size, i) => {
    const from = end;
    end += size;
    const isHit = pages.some((page) => page * PAGE < end && (page + 1) * PAGE > from);
    return isHit ? [] : [i];
  });
}

const SHAPES: Readonly<Record<string, [sizes: number[], pages: number[]]>> = {
  "at the beginning": [Array(100).fill(300), [0]],
  "in the middle, from within a batch to within another": [Array(100).fill(300), [2, 3]],
  "that begins and ends with batches": [Array(16).fill(PAGE / 2), [3, 4]],
  "within one large batch": [[300, 20_000, 300, 300], [2]],
  "twice in one large batch": [[300, 30_000, 300, 300], [1, 3, 5]],
  "in several places": [Array(100).fill(300), [1, 3, 4, 6]],
  "at the end": [Array(96).fill(PAGE / 16), [4, 5]],
  "in the middle and at the end": [Array(96).fill(PAGE / 16), [1, 5]],
  "in a header": [[PAGE - 10, 500, 500, 9000, 500], [1]],
};

for (const [where, [sizes, pages]] of Object.entries(SHAPES)) {
  Deno.test(`hole: pages that were never written ${where} cost what lay there, and no more`, async () => {
    const test = logOf(sizes);
    const whole = test.files.readFile(test.path(logName(0)));
    rewrite(test, 0, withoutPages(pages));
    test.crash();
    const left = untouched(sizes, pages);
    assertEquals(offsets(test), left);
    assertEquals(test.reports.length, 1);
    const missing = sizes.length - left.length;
    const isCutOnly = left.length === left.at(-1)! + 1;
    assertMatch(
      test.reports[0],
      isCutOnly ? /^cut \d+ bytes .* the log ends at/ : /^dropped \d+ bytes .*\(offsets? /,
    );
    if (left.at(-1) === sizes.length - 1) {
      assertMatch(test.reports[0], new RegExp(`; missing offsets: ${missing} \\(`));
    }
    // What is left lies without a gap, as Kafka wants it.
    const begins = sizes.map((_, i) => sizes.slice(0, i).reduce((sum, size) => sum + size, 0));
    const kept = left.flatMap((i) => [...whole.subarray(begins[i], begins[i] + sizes[i])]);
    assertEquals(test.files.readFile(test.path(logName(0))), Uint8Array.from(kept));
    test.append("next");
    await test.reopen();
    assertEquals(offsets(test), [
      ...left,
      left.at(-1)! === sizes.length - 1 ? sizes.length : left.at(-1)! + 1,
    ]);
    assertEquals(test.reports.length, 1);
  });
}

Deno.test("hole: whatever pages are missing, all batches stay that need none of them", () => {
  const size = fc.constantFrom(80, 100, 300, 700, PAGE / 2, PAGE, 5000, 14_000);
  fc.assert(fc.property(
    fc.array(size, { minLength: 1, maxLength: 40 }),
    fc.array(fc.nat(30), { maxLength: 12 }),
    (sizes, pages) => {
      const test = logOf(sizes);
      rewrite(test, 0, withoutPages(pages));
      test.crash();
      assertEquals(offsets(test), untouched(sizes, pages));
    },
  ));
});

Deno.test("hole: it is seen though it takes no room on the disk", () => {
  for (const [sizes, pages] of Object.values(SHAPES)) {
    const test = logOf(sizes);
    rewrite(test, 0, withoutPages(pages));
    const status = test.files.status.bind(test.files);
    test.files.status = (path) => {
      const found = status(path);
      if (found === null || !path.endsWith(".log")) return found;
      return { ...found, allocatedBytes: found.allocatedBytes - pages.length * PAGE };
    };
    recoverLog(test.files, jobOf(test, {}), { tell() {}, isAborted: () => false });
    test.crash();
    assertEquals(offsets(test), untouched(sizes, pages));
  }
});

Deno.test("hole: before the recovery point it is damage, which nothing touches", () => {
  const sizes = Array(100).fill(300);
  const test = logOf(sizes);
  rewrite(test, 0, withoutPages([2]));
  const firstLost = Math.floor(2 * PAGE / 300);
  const { position, firstOffset, because } = damageOf(test, { recoveryPoint: firstLost + 1 });
  assertEquals([position, firstOffset], [firstLost * 300, firstLost]);
  assertMatch(because, /whole batches follow it/);
  test.crash({ recoveryPoint: firstLost });
  assertEquals(offsets(test), untouched(sizes, [2]));
});

Deno.test("hole: beside damage in the same log nothing is dropped", () => {
  const test = logOf(Array(100).fill(300));
  rewrite(test, 0, withoutPages([2]));
  rewrite(test, 0, flip(60 * 300 + 100));
  assertEquals(damageOf(test).firstOffset, 60);
});

Deno.test("hole: it is dropped whole when recovery itself is killed before", () => {
  const sizes = Array(60).fill(300);
  for (let operations = 0;; operations++) {
    const test = logOf(sizes);
    rewrite(test, 0, withoutPages([1, 3]));
    const job = jobOf(test, {});
    let left = operations;
    test.files.failure = (operation) =>
      ["write", "remove", "rename"].includes(operation) && left-- <= 0 ? new Error("killed") : null;
    let done = true;
    try {
      recoverLog(test.files, job, { tell() {}, isAborted: () => false });
    } catch {
      done = false;
    }
    test.crash();
    assertEquals(offsets(test), untouched(sizes, [1, 3]), `killed after ${operations} operations`);
    if (done) return assert(operations > 5);
  }
});

Deno.test("lost: a batch that is gone is appended when its producer sends it again", () => {
  const batch = (producerId: number) => producerBatch(producerId, 0, 0).bytes;
  const test = new TestLog({ segmentBytes: 3 * batch(1).length });
  for (let producerId = 1; producerId <= 9; producerId++) test.appendBatch(batch(producerId));
  assertEquals(test.log.segments.count, 3);
  rewrite(test, 0, (bytes) => bytes.slice(0, -10));
  test.crash();
  assertEquals(offsets(test), [0, 1, ...upTo(9).slice(3)]);
  const { duplicate, firstOffset } = test.appendBatch(batch(3));
  assertEquals([duplicate, firstOffset], [false, 9]);
  assertEquals(test.appendBatch(batch(9)).duplicate, true);
});
