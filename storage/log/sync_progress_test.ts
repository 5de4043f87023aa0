import { assertEquals } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { SyncProgress } from "./sync_progress.ts";

const scope = (activeSegmentOffset: number, endOffset: number) => ({
  activeSegmentOffset,
  endOffset,
});

Deno.test("sync progress: only recovered records beyond the recovery point await an fsync", () => {
  assertEquals([5, 6].map((end) => new SyncProgress(5, end, 1000).sinceMs), [null, 1000]);
});

Deno.test("sync progress: fsyncs never lower an offset, and only a new recovery point is announced", () => {
  const progress = new SyncProgress(3, 3, 0);
  let calls = 0;
  progress.onRecoveryPoint = () => calls++;
  for (const [segment, end, ...expected] of [[3, 5, 3, 5, 0], [6, 8, 6, 8, 1], [3, 5, 6, 8, 1]]) {
    progress.begin(scope(segment, end))();
    assertEquals([progress.recoveryPoint, progress.durableOffset, calls], expected);
  }
});

Deno.test("sync progress: a truncation voids the fsync in flight, and the need to fsync what it removed", () => {
  for (const [end, durableOffset, isForced] of [[4, 4, false], [6, 5, true]] as const) {
    const progress = new SyncProgress(5, 5, 0);
    progress.force(9);
    const complete = progress.begin(scope(7, 9));
    progress.recordTruncation(scope(3, end));
    complete();
    assertEquals([progress.recoveryPoint, progress.durableOffset], [3, durableOffset]);
    assertEquals([progress.isForced, progress.isUntouched], [isForced, false]);
  }
});

Deno.test("sync progress: after an append, a shutdown must fsync the log", () => {
  const progress = new SyncProgress(5, 5, 0);
  assertEquals(progress.isUntouched, true);
  progress.recordAppend(new ManualClock());
  assertEquals(progress.isUntouched, false);
});
