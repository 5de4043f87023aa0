import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { InvariantError } from "../../lib/invariant.ts";
import { LogOffsets } from "./log_offsets.ts";

function load(start: number, highWatermark: number, end: number, undecided?: number) {
  const loaded = { logStartOffset: start, highWatermark, logEndOffset: end };
  return new LogOffsets(loaded, { firstUndecidedOffset: () => undecided });
}

function all(offsets: LogOffsets): number[] {
  const { logStartOffset, lastStableOffset, highWatermark, logEndOffset } = offsets;
  return [logStartOffset, lastStableOffset, highWatermark, logEndOffset];
}

Deno.test("log offsets: a checkpointed high watermark outside the log is clamped", () => {
  assertEquals(all(load(10, 0, 30)), [10, 10, 10, 30]);
  assertEquals(all(load(10, 99, 30)), [10, 30, 30, 30]);
});

Deno.test("log offsets: the last stable offset is between the log start and the high watermark", () => {
  assertEquals([5, 15, 25].map((first) => load(10, 20, 30, first).lastStableOffset), [10, 15, 20]);
});

Deno.test("log offsets: the high watermark only rises, and stops at the log end", () => {
  const offsets = load(10, 20, 30);
  const moved = [15, 20, 99, 99].map((offset) => offsets.raiseHighWatermark(offset));
  assertEquals(moved, [false, false, true, false]);
  assertEquals(all(offsets), [10, 30, 30, 30]);
});

Deno.test("log offsets: the log start only rises, and must not pass the high watermark", () => {
  const offsets = load(10, 20, 30);
  offsets.raiseStart(5);
  assertEquals(all(offsets), [10, 20, 20, 30]);
  assertThrows(() => offsets.raiseStart(21), InvariantError);
  offsets.raiseStart(20);
  assertEquals(all(offsets), [20, 20, 20, 30]);
});

Deno.test("log offsets: truncation lowers the offsets above the new end, and an append raises none", () => {
  const offsets = load(10, 20, 30);
  offsets.setEnd(15);
  assertEquals(all(offsets), [10, 15, 15, 15]);
  offsets.setEnd(5);
  assertEquals(all(offsets), [5, 5, 5, 5]);
  offsets.setEnd(40);
  assertEquals(all(offsets), [5, 5, 5, 40]);
  offsets.resetTo(50);
  assertEquals(all(offsets), [50, 50, 50, 50]);
});

Deno.test("log offsets: an adopted high watermark may be lower, but stays inside the log", () => {
  const offsets = load(10, 20, 30);
  const adopt = (offset: number) => {
    offsets.adoptHighWatermark(offset);
    return offsets.highWatermark;
  };
  assertEquals([15, 5, 99].map(adopt), [15, 10, 30]);
});

Deno.test("log offsets: changes other than appends and commits are reported, and the lowest start is tracked", () => {
  const cases = [
    // The change and its offset, whether it is reported, the start and the lowest start.
    ["raiseStart", 10, false, 10, 10],
    ["raiseStart", 11, true, 11, 10],
    ["extendStart", 5, true, 5, 5],
    ["extendStart", 15, true, 10, 10],
    ["raiseHighWatermark", 25, false, 10, 10],
    ["adoptHighWatermark", 15, true, 10, 10],
    ["setEnd", 31, false, 10, 10],
    ["setEnd", 30, false, 10, 10],
    ["setEnd", 29, true, 10, 10],
    ["setEnd", 5, true, 5, 5],
    ["resetTo", 50, true, 50, 10],
    ["resetTo", 5, true, 5, 5],
  ] as const;
  for (const [change, offset, ...expected] of cases) {
    const offsets = load(10, 20, 30);
    let isReported = false;
    offsets.onBoundsMoved = () => isReported = true;
    offsets[change](offset);
    assertEquals(
      [isReported, offsets.logStartOffset, offsets.lowestStart],
      expected,
      `${change}(${offset})`,
    );
  }
});
