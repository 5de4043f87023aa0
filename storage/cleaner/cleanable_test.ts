import { assertEquals } from "../../lib/testing/assert.ts";
import { DEFAULT_LOG_CONFIG, type LogConfig } from "../log/log_config.ts";
import {
  type CleanableLog,
  cleanableRange,
  type ClosedSegment,
  needsCleaning,
} from "./cleanable.ts";

const NOW_MS = 1_000_000;
const CONFIG: LogConfig = { ...DEFAULT_LOG_CONFIG, compact: true, delete: false };

/**
 * Creates a log with `count` closed segments of ten offsets and 100 bytes each, plus the active
 * segment.
 */
function logOf(
  count: number,
  overrides: Partial<CleanableLog> & { config?: LogConfig } = {},
  agesMs: readonly number[] = [],
): CleanableLog {
  const closedSegments = Array.from({ length: count }, (_, i): ClosedSegment => ({
    baseOffset: i * 10,
    size: 100,
    retentionTimeMs: NOW_MS - (agesMs[i] ?? 0),
    firstBatchTimestamp: NOW_MS - (agesMs[i] ?? 0) - 5,
  }));
  return {
    config: CONFIG,
    logStartOffset: 0,
    logEndOffset: count * 10 + 5,
    lastStableOffset: count * 10 + 5,
    activeSegmentOffset: count * 10,
    segments: { closed: closedSegments },
    ...overrides,
  };
}

const rangeOf = (log: CleanableLog, cleanedOffset?: number) =>
  cleanableRange(log, cleanedOffset, NOW_MS);

const offsetsOf = (log: CleanableLog, cleanedOffset?: number) => {
  const { firstDirtyOffset, firstUncleanableOffset } = rangeOf(log, cleanedOffset);
  return [firstDirtyOffset, firstUncleanableOffset];
};

Deno.test("cleanableRange: runs from the cleaner offset to the active segment", () => {
  assertEquals(offsetsOf(logOf(3)), [0, 30]);
  assertEquals(offsetsOf(logOf(3), 20), [20, 30]);
  assertEquals(offsetsOf(logOf(0)), [0, 0]);
});

Deno.test("cleanableRange: excludes a segment that extends beyond the last stable offset", () => {
  assertEquals(offsetsOf(logOf(3, { lastStableOffset: 20 })), [0, 20]);
  assertEquals(offsetsOf(logOf(3, { lastStableOffset: 19 })), [0, 10]);
  assertEquals(offsetsOf(logOf(3, { lastStableOffset: 0 })), [0, 0]);
});

Deno.test("cleanableRange: ends at the first segment that min.compaction.lag.ms protects", () => {
  const config = { ...CONFIG, minCompactionLagMs: 100 };
  assertEquals(offsetsOf(logOf(4, { config }, [500, 100, 99, 500])), [0, 20]);
  assertEquals(offsetsOf(logOf(4, { config }, [99, 500, 500, 500]), 10), [10, 40]);
});

Deno.test("cleanableRange: an out-of-range checkpoint is reset to the log start offset", () => {
  const later = rangeOf(logOf(3, { logStartOffset: 10 }), 5);
  assertEquals(later.firstDirtyOffset, 10);
  assertEquals(later.checkpointProblem, "checkpointed offset 5 is below the log start offset 10");
  const beyond = rangeOf(logOf(3), 36);
  assertEquals(beyond.firstDirtyOffset, 0);
  assertEquals(beyond.checkpointProblem, "checkpointed offset 36 is above the log end offset 35");
  assertEquals(rangeOf(logOf(3), 35).checkpointProblem, null);
});

Deno.test("cleanableRange: the dirty ratio is in bytes, and a partly cleaned segment counts twice", () => {
  assertEquals(rangeOf(logOf(4)).dirtyRatio, 1);
  assertEquals(rangeOf(logOf(4), 30).dirtyRatio, 0.25);
  assertEquals(rangeOf(logOf(4), 40).dirtyRatio, 0);
  const between = rangeOf(logOf(4), 35);
  assertEquals([between.cleanableBytes, between.dirtyRatio], [100, 0.2]);
});

Deno.test("needsCleaning: is true once the dirty ratio exceeds min.cleanable.dirty.ratio", () => {
  const isCleaned = (cleanedOffset: number, minCleanableDirtyRatio: number) => {
    const config = { ...CONFIG, minCleanableDirtyRatio };
    return needsCleaning(rangeOf(logOf(4, { config }), cleanedOffset), config);
  };
  assertEquals([isCleaned(20, 0.5), isCleaned(10, 0.5)], [false, true]);
  assertEquals([isCleaned(40, 0), isCleaned(30, 0)], [false, true]);
  assertEquals(isCleaned(0, 1), false);
});

Deno.test("needsCleaning: is true once a dirty segment exceeds max.compaction.lag.ms", () => {
  const isCleaned = (maxCompactionLagMs: number, cleanedOffset: number) => {
    const config = { ...CONFIG, minCleanableDirtyRatio: 1, maxCompactionLagMs };
    const log = logOf(2, { config }, [900, 100]);
    return needsCleaning(rangeOf(log, cleanedOffset), config);
  };
  assertEquals([isCleaned(904, 0), isCleaned(905, 0)], [true, false]);
  assertEquals([isCleaned(104, 10), isCleaned(105, 10)], [true, false]);
  assertEquals(isCleaned(1, 20), false);
});

Deno.test("needsCleaning: is false if the overdue segments are not cleanable yet", () => {
  const config = { ...CONFIG, minCleanableDirtyRatio: 1, maxCompactionLagMs: 1 };
  const log = logOf(2, { config, lastStableOffset: 5 }, [900, 900]);
  assertEquals(rangeOf(log).isOverdue, true);
  assertEquals(needsCleaning(rangeOf(log), config), false);
});

Deno.test("needsCleaning: records without a timestamp are never overdue", () => {
  const config = { ...CONFIG, minCleanableDirtyRatio: 1, maxCompactionLagMs: 1 };
  const log = logOf(1, { config }, [NOW_MS - 4]);
  assertEquals(log.segments.closed[0].firstBatchTimestamp, -1);
  assertEquals(needsCleaning(rangeOf(log), config), false);
});

Deno.test("cleanableRange: the dirty ratio of a log without closed segments is 0", () => {
  assertEquals(rangeOf(logOf(0)).dirtyRatio, 0);
});

Deno.test("cleanableRange: as in Kafka, only a positive timestamp can be overdue", () => {
  const config = { ...CONFIG, maxCompactionLagMs: 1 };
  const isOverdue = (timestamp: number) =>
    rangeOf(logOf(1, { config }, [NOW_MS - 5 - timestamp])).isOverdue;
  assertEquals([0, 1].map(isOverdue), [false, true]);
});

Deno.test("cleanableRange: without max.compaction.lag.ms, no segment is read", () => {
  const segment = {
    ...logOf(1).segments.closed[0],
    get firstBatchTimestamp(): number {
      throw new Error("unexpected read");
    },
  };
  assertEquals(rangeOf(logOf(1, { segments: { closed: [segment] } })).isOverdue, false);
});
