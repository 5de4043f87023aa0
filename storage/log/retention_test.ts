import { assertEquals, assertGreater, assertLess } from "../../lib/testing/assert.ts";
import {
  type ExpiredSegments,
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

/** Creates segments of ten records each, with these sizes and ages. */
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

/** Returns the number of expired segments by reason. */
function counts(expired: readonly ExpiredSegments[]): Partial<Record<RetentionReason, number>> {
  return Object.fromEntries(expired.map(({ reason, count }) => [reason, count]));
}

function expired(candidates: readonly RetainedSegment[], bounds: Partial<RetentionBounds> = {}) {
  const end = candidates.length * 10;
  return counts(
    expiredSegments(candidates, { ...BOUNDS, logEndOffset: end, highWatermark: end, ...bounds }),
  );
}

Deno.test("retention: without limits, all segments are retained", () => {
  assertEquals(expired(segments([100, NOW_MS], [100, NOW_MS])), {});
});

Deno.test("retention: segments older than retention.ms expire, up to the first newer one", () => {
  const candidates = segments([100, 501], [100, 500], [100, 900], [100, 0]);
  assertEquals(expired(candidates, { retentionMs: 500 }), { "retention.ms": 1 });
  assertEquals(expired(candidates, { retentionMs: 499 }), { "retention.ms": 3 });
  assertEquals(expired(candidates, { retentionMs: 501 }), {});
});

Deno.test("retention: the active segment expires too, unless it is empty", () => {
  const candidates = segments([100, 900], [50, 900]);
  assertEquals(expired(candidates, { retentionMs: 500 }), { "retention.ms": 2 });
  assertEquals(expired(segments([100, 900], [0, 900]), { retentionMs: 500 }), {
    "retention.ms": 1,
  });
  assertEquals(expired(segments([0, 900]), { retentionMs: 0, logEndOffset: 0 }), {});
});

Deno.test("retention: the remaining log is never smaller than retention.bytes", () => {
  const candidates = segments([100, 0], [100, 0], [100, 0], [10, 0]);
  assertEquals(expired(candidates, { retentionBytes: 310 }), {});
  assertEquals(expired(candidates, { retentionBytes: 211 }), {});
  assertEquals(expired(candidates, { retentionBytes: 210 }), { "retention.bytes": 1 });
  assertEquals(expired(candidates, { retentionBytes: 109 }), { "retention.bytes": 2 });
  assertEquals(expired(candidates, { retentionBytes: 0 }), { "retention.bytes": 4 });
});

Deno.test("retention: each limit applies to the segments that the previous limits left", () => {
  const candidates = segments([100, 900], [100, 900], [100, 0], [100, 0], [10, 0]);
  const bounds = { retentionMs: 500, retentionBytes: 110 };
  assertEquals(expired(candidates, bounds), { "retention.bytes": 3 });
  assertEquals(expired(candidates, { ...bounds, retentionBytes: 310 }), {
    "retention.bytes": 1,
    "retention.ms": 1,
  });
  assertEquals(expired(candidates, { ...bounds, logStartOffset: 10 }), {
    "log start offset": 1,
    "retention.bytes": 2,
  });
});

Deno.test("retention: at most segmentsMax segments expire per call", () => {
  const candidates = segments([100, 900], [100, 900], [100, 900], [100, 0]);
  const bounds = { ...BOUNDS, logEndOffset: 40, highWatermark: 40, retentionMs: 500 };
  assertEquals(counts(expiredSegments(candidates, bounds, 2)), { "retention.ms": 2 });
  const both = { ...bounds, logStartOffset: 10 };
  assertEquals(counts(expiredSegments(candidates, both, 2)), {
    "log start offset": 1,
    "retention.ms": 1,
  });
});

Deno.test("retention: records at or above the high watermark are retained", () => {
  const candidates = segments([100, 900], [100, 900], [100, 900]);
  assertEquals(expired(candidates, { retentionMs: 500, highWatermark: 19 }), { "retention.ms": 1 });
  assertEquals(expired(candidates, { retentionMs: 500, highWatermark: 20 }), { "retention.ms": 2 });
  assertEquals(expired(candidates, { retentionBytes: 0, highWatermark: 9 }), {});
});

Deno.test("retention: segments below the log start offset expire even without the delete policy", () => {
  const candidates = segments([100, 900], [100, 900], [100, 900]);
  const bounds = { delete: false, retentionMs: 0, retentionBytes: 0 };
  assertEquals(expired(candidates, bounds), {});
  assertEquals(expired(candidates, { ...bounds, logStartOffset: 19 }), { "log start offset": 1 });
  assertEquals(expired(candidates, { ...bounds, logStartOffset: 20 }), { "log start offset": 2 });
  assertEquals(
    expired(candidates, { ...bounds, logStartOffset: 30 }),
    { "log start offset": 2 },
    "the last segment is retained",
  );
});

/** Creates a log of 100-byte batches, three per segment, one second apart. */
function filled(count: number, config: { retentionMs?: number; retentionBytes?: number }) {
  const test = new TestLog({ segmentBytes: 300, ...config });
  for (let i = 0; i < count; i++) test.appendBatch(batchOfSize(100, TEST_TIME_MS + i * 1000));
  test.log.raiseHighWatermark(count);
  return test;
}

Deno.test("log retention: the log start offset advances to the first remaining segment", () => {
  const test = filled(8, { retentionMs: 10_000 });
  test.clock.advance(14_000);
  assertEquals(counts(test.log.enforceRetention()), { "retention.ms": 1 });
  assertEquals([test.log.logStartOffset, test.log.segments.first.baseOffset], [3, 3]);
  assertEquals(test.records().map(({ offset }) => offset), [3, 4, 5, 6, 7]);
  assertEquals(counts(test.log.enforceRetention()), {});
});

Deno.test("log retention: if all segments expire, appends resume at the log end offset", () => {
  const test = filled(8, { retentionMs: 10_000 });
  test.clock.advance(60_000);
  assertEquals(counts(test.log.enforceRetention()), { "retention.ms": 3 });
  assertEquals([test.log.logStartOffset, test.log.logEndOffset, test.log.size], [8, 8, 0]);
  test.append("next");
  assertEquals(test.values(), ["next"]);
});

/** Creates a fully committed log of `count` segments with one batch each. */
function manySegments(count: number) {
  const test = new TestLog({ segmentBytes: 100, retentionMs: 1 });
  for (let i = 0; i < count; i++) test.appendBatch(batchOfSize(100, TEST_TIME_MS));
  test.log.raiseHighWatermark(count);
  return test;
}

Deno.test("log retention: a thousand expired segments are deleted incrementally", () => {
  const test = manySegments(1000);
  test.clock.advance(60_000);
  const steps: number[] = [];
  while (test.log.size > 0) steps.push(counts(test.log.enforceRetention())["retention.ms"]!);
  assertLess(Math.max(...steps), 100);
  assertEquals(steps.reduce((sum, count) => sum + count, 0), 1000);
  assertEquals([test.log.logStartOffset, test.log.segments.count], [1000, 1]);
});

Deno.test("log: deleting records takes effect immediately, and segments are deleted incrementally", () => {
  const test = manySegments(1000);
  test.log.raiseLogStart(990);
  assertEquals(test.log.logStartOffset, 990);
  assertGreater(test.log.segments.count, 900);
  test.log.raiseLogStart(995);
  test.clock.advance(0);
  assertEquals([test.log.segments.count, test.log.segments.first.baseOffset], [5, 995]);
  assertEquals(test.names.filter((name) => name.endsWith(".log")).length, 5);
});

Deno.test("log retention: records without timestamps expire by the file's modification time", () => {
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

Deno.test("log retention: the log start offset survives a clean or unclean restart", async () => {
  for (const clean of [true, false]) {
    const test = filled(8, { retentionBytes: 300 });
    assertEquals(counts(test.log.enforceRetention()), { "retention.bytes": 1 });
    if (clean) await test.reopen();
    else test.crash();
    assertEquals(test.log.logStartOffset, 3);
  }
});

Deno.test("log manager: retention runs after an initial delay and then periodically", () => {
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

Deno.test("log manager: a disk failure during retention of one log does not affect other logs", () => {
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

Deno.test("retention: an empty closed segment expires by its own age or with the next segment", () => {
  for (const [ageMs, nextAgeMs, count] of [[0, 0, 0], [900, 0, 1], [0, 900, 2]]) {
    const [empty, next] = segments([0, ageMs], [100, nextAgeMs]);
    const found = expired([{ ...empty, readableTimeMs: -1 }, next], { retentionMs: 500 });
    assertEquals(found["retention.ms"] ?? 0, count);
  }
});

Deno.test("log retention: a follower deletes only the segments below its log start offset", async () => {
  const test = filled(8, { retentionBytes: 0 });
  const log = await test.reopen({ logStartOffset: 4, highWatermark: 8 });
  log.isFollower = true;
  assertEquals(counts(log.enforceRetention()), { "log start offset": 1 });
  assertEquals([log.logStartOffset, log.segments.first.baseOffset], [4, 3]);
});

Deno.test("log: further requests do not speed up an incremental deletion, and closing stops it", () => {
  const { log, clock } = manySegments(12);
  log.raiseLogStart(10);
  const { count } = log.segments;
  log.raiseLogStart(11);
  log.beginClosing();
  clock.advance(0);
  assertEquals(log.segments.count, count);
});
