import { assertEquals, assertGreater, assertLess } from "../../lib/testing/assert.ts";
import {
  type Expired,
  expiredSegments,
  type RetainedSegment,
  type RetentionBounds,
  type RetentionReason,
} from "./retention.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { batchOfSize, TEST_TIME_MS } from "../testing/batches.ts";
import { INITIAL_DELAY_MS, RETENTION_CHECK_MS, TestManager } from "../testing/test_manager.ts";
import { TestLog } from "../testing/test_log.ts";

const NOW_MS = 1_000_000;

/** Segments of ten records each, of these sizes and ages. */
function segments(...parts: readonly (readonly [size: number, ageMs: number])[]) {
  return parts.map(([size, ageMs], i): RetainedSegment => ({
    baseOffset: i * 10,
    size,
    retentionTimeMs: NOW_MS - ageMs,
  }));
}

const BOUNDS = {
  logStartOffset: 0,
  delete: true,
  retentionMs: -1,
  retentionBytes: -1,
  nowMs: NOW_MS,
};

/** How many segments go, for each reason. */
function counts(expired: readonly Expired[]): Partial<Record<RetentionReason, number>> {
  return Object.fromEntries(expired.map(({ reason, count }) => [reason, count]));
}

function expired(of: readonly RetainedSegment[], bounds: Partial<RetentionBounds> = {}) {
  const end = of.length * 10;
  return counts(
    expiredSegments(of, { ...BOUNDS, logEndOffset: end, highWatermark: end, ...bounds }),
  );
}

Deno.test("retention: without limits everything is kept", () => {
  assertEquals(expired(segments([100, NOW_MS], [100, NOW_MS])), {});
});

Deno.test("retention: segments older than retention.ms go, up to the first that is not", () => {
  const of = segments([100, 501], [100, 500], [100, 900], [100, 0]);
  assertEquals(expired(of, { retentionMs: 500 }), { "retention.ms": 1 });
  assertEquals(expired(of, { retentionMs: 499 }), { "retention.ms": 3 });
  assertEquals(expired(of, { retentionMs: 501 }), {});
});

Deno.test("retention: the active segment goes as well, an empty one does not", () => {
  const of = segments([100, 900], [50, 900]);
  assertEquals(expired(of, { retentionMs: 500 }), { "retention.ms": 2 });
  assertEquals(expired(segments([100, 900], [0, 900]), { retentionMs: 500 }), {
    "retention.ms": 1,
  });
  assertEquals(expired(segments([0, 900]), { retentionMs: 0, logEndOffset: 0 }), {});
});

Deno.test("retention: with retention.bytes what is left is never smaller than that", () => {
  const of = segments([100, 0], [100, 0], [100, 0], [10, 0]);
  assertEquals(expired(of, { retentionBytes: 310 }), {});
  assertEquals(expired(of, { retentionBytes: 211 }), {});
  assertEquals(expired(of, { retentionBytes: 210 }), { "retention.bytes": 1 });
  assertEquals(expired(of, { retentionBytes: 109 }), { "retention.bytes": 2 });
  assertEquals(expired(of, { retentionBytes: 0 }), { "retention.bytes": 4 });
});

Deno.test("retention: what one limit leaves still goes for the others", () => {
  const of = segments([100, 900], [100, 900], [100, 0], [100, 0], [10, 0]);
  const bounds = { retentionMs: 500, retentionBytes: 110 };
  assertEquals(expired(of, bounds), { "retention.bytes": 3 });
  assertEquals(expired(of, { ...bounds, retentionBytes: 310 }), {
    "retention.bytes": 1,
    "retention.ms": 1,
  });
  assertEquals(expired(of, { ...bounds, logStartOffset: 10 }), {
    "log start offset": 1,
    "retention.bytes": 2,
  });
});

Deno.test("retention: no more goes at one time than is asked for", () => {
  const of = segments([100, 900], [100, 900], [100, 900], [100, 0]);
  const bounds = { ...BOUNDS, logEndOffset: 40, highWatermark: 40, retentionMs: 500 };
  assertEquals(counts(expiredSegments(of, bounds, 2)), { "retention.ms": 2 });
  const both = { ...bounds, logStartOffset: 10 };
  assertEquals(counts(expiredSegments(of, both, 2)), { "log start offset": 1, "retention.ms": 1 });
});

Deno.test("retention: nothing at or beyond the high watermark goes", () => {
  const of = segments([100, 900], [100, 900], [100, 900]);
  assertEquals(expired(of, { retentionMs: 500, highWatermark: 19 }), { "retention.ms": 1 });
  assertEquals(expired(of, { retentionMs: 500, highWatermark: 20 }), { "retention.ms": 2 });
  assertEquals(expired(of, { retentionBytes: 0, highWatermark: 9 }), {});
});

Deno.test("retention: what lies before the log's start goes, also where nothing is to be deleted", () => {
  const of = segments([100, 900], [100, 900], [100, 900]);
  const bounds = { delete: false, retentionMs: 0, retentionBytes: 0 };
  assertEquals(expired(of, bounds), {});
  assertEquals(expired(of, { ...bounds, logStartOffset: 19 }), { "log start offset": 1 });
  assertEquals(expired(of, { ...bounds, logStartOffset: 20 }), { "log start offset": 2 });
  assertEquals(
    expired(of, { ...bounds, logStartOffset: 30 }),
    { "log start offset": 2 },
    "one segment stays",
  );
});

/** A log of batches of 100 bytes, three to a segment, one a second. */
function filled(count: number, config: { retentionMs?: number; retentionBytes?: number }) {
  const test = new TestLog({ segmentBytes: 300, ...config });
  for (let i = 0; i < count; i++) test.appendBatch(batchOfSize(100, TEST_TIME_MS + i * 1000));
  test.log.raiseHighWatermark(count);
  return test;
}

Deno.test("log retention: the log begins with its first segment that is left", () => {
  const test = filled(8, { retentionMs: 10_000 });
  test.clock.advance(14_000);
  assertEquals(counts(test.log.enforceRetention()), { "retention.ms": 1 });
  assertEquals([test.log.logStartOffset, test.log.segments.first.baseOffset], [3, 3]);
  assertEquals(test.records().map(({ offset }) => offset), [3, 4, 5, 6, 7]);
  assertEquals(counts(test.log.enforceRetention()), {});
});

Deno.test("log retention: where everything is old, the log goes on empty, at its end", () => {
  const test = filled(8, { retentionMs: 10_000 });
  test.clock.advance(60_000);
  assertEquals(counts(test.log.enforceRetention()), { "retention.ms": 3 });
  assertEquals([test.log.logStartOffset, test.log.logEndOffset, test.log.size], [8, 8, 0]);
  test.append("next");
  assertEquals(test.values(), ["next"]);
});

/** A log of so many segments of one batch each, all of it committed. */
function manySegments(count: number) {
  const test = new TestLog({ segmentBytes: 100, retentionMs: 1 });
  for (let i = 0; i < count; i++) test.appendBatch(batchOfSize(100, TEST_TIME_MS));
  test.log.raiseHighWatermark(count);
  return test;
}

Deno.test("log retention: thousands of segments do not go in one turn, but all of them go", () => {
  const test = manySegments(1000);
  test.clock.advance(60_000);
  const steps: number[] = [];
  while (test.log.size > 0) steps.push(counts(test.log.enforceRetention())["retention.ms"]!);
  assertLess(Math.max(...steps), 100);
  assertEquals(steps.reduce((sum, count) => sum + count, 0), 1000);
  assertEquals([test.log.logStartOffset, test.log.segments.count], [1000, 1]);
});

Deno.test("log: deleting the records of thousands of segments is seen at once, and done in many turns", () => {
  const test = manySegments(1000);
  test.log.raiseLogStart(990);
  assertEquals(test.log.logStartOffset, 990);
  assertGreater(test.log.segments.count, 900);
  test.log.raiseLogStart(995);
  test.clock.advance(0);
  assertEquals([test.log.segments.count, test.log.segments.first.baseOffset], [5, 995]);
  assertEquals(test.names.filter((name) => name.endsWith(".log")).length, 5);
});

Deno.test("log retention: records without a time are as old as their file", () => {
  let writtenMs = TEST_TIME_MS;
  const files = new MemoryFiles(() => writtenMs);
  const test = new TestLog({ segmentBytes: 100, retentionMs: 10_000 }, {}, files);
  for (let i = 0; i < 3; i++, writtenMs += 2_000) test.appendBatch(batchOfSize(100, -1));
  test.log.raiseHighWatermark(3);
  test.clock.advance(10_000);
  assertEquals(counts(test.log.enforceRetention()), {});
  test.clock.advance(2_001);
  assertEquals(counts(test.log.enforceRetention()), { "retention.ms": 2 });
});

Deno.test("log retention: the log's start survives a restart, clean or not", async () => {
  for (const clean of [true, false]) {
    const test = filled(8, { retentionBytes: 300 });
    assertEquals(counts(test.log.enforceRetention()), { "retention.bytes": 1 });
    if (clean) await test.reopen();
    else test.crash();
    assertEquals(test.log.logStartOffset, 3);
  }
});

Deno.test("log manager: retention is enforced some time after the start, and then regularly", () => {
  const test = new TestManager();
  const log = test.open("t", 0, { segmentBytes: 100, retentionMs: 0 });
  test.manager.start();
  test.append(log, "a");
  log.raiseHighWatermark(log.logEndOffset);
  test.clock.advance(INITIAL_DELAY_MS - 1);
  assertEquals(log.logStartOffset, 0);
  test.clock.advance(1);
  assertEquals(log.logStartOffset, 1);
  test.append(log, "b");
  log.raiseHighWatermark(log.logEndOffset);
  test.clock.advance(RETENTION_CHECK_MS);
  assertEquals(log.logStartOffset, 2);
  const [line] = test.lines.filter(({ message }) => message === "old segments deleted");
  assertEquals(line.fields, {
    log: "t-0",
    segments: 1,
    because: "retention.ms",
    logStartOffset: 1,
  });
});

Deno.test("log manager: a log whose disk fails under retention does not keep the others from it", () => {
  const test = new TestManager(new MemoryFiles(), ["/one", "/two"]);
  const logs = ["a", "b"].map((topic) =>
    test.open(topic, 0, { segmentBytes: 100, retentionMs: 0 })
  );
  for (const log of logs) {
    test.append(log, "x");
    log.raiseHighWatermark(1);
  }
  test.manager.start();
  test.failOn("rename", "/a-0/");
  test.clock.advance(INITIAL_DELAY_MS);
  assertEquals(logs.map(({ isOffline }) => isOffline), [true, false]);
  assertEquals(logs[1].logStartOffset, 1);
});
