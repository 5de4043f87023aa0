import { assertEquals } from "../../lib/testing/assert.ts";
import {
  BYTES_PER_FSYNC,
  DIRTY_BYTES_MAX,
  DIRTY_BYTES_MIN,
  QUICK_SYNC_MS_MAX,
  SyncfsBudget,
} from "./syncfs_budget.ts";

Deno.test("syncfs budget: it grows with the number of logs, up to a limit", () => {
  const allows = (logs: number, bytes: number) => new SyncfsBudget().allows(logs, bytes);
  const bytes = DIRTY_BYTES_MIN + 20 * BYTES_PER_FSYNC;
  assertEquals([allows(20, bytes), allows(20, bytes + 1)], [true, false]);
  assertEquals([allows(1e6, DIRTY_BYTES_MAX), allows(1e6, DIRTY_BYTES_MAX + 1)], [true, false]);
  assertEquals(allows(1e6, Infinity), false);
});

Deno.test("syncfs budget: refusals add up, and a syncfs resets them", () => {
  const budget = new SyncfsBudget();
  const allows = () => budget.allows(20, DIRTY_BYTES_MIN + 50 * BYTES_PER_FSYNC);
  assertEquals([allows(), allows(), allows()], [false, false, true]);
  budget.recordSync(1, 0);
  assertEquals(allows(), false);
});

Deno.test("syncfs budget: only a quick syncfs shows that dirty pages are on another disk", () => {
  const bytes = 2 * DIRTY_BYTES_MAX;
  for (const elapsedMs of [QUICK_SYNC_MS_MAX, QUICK_SYNC_MS_MAX + 1]) {
    const budget = new SyncfsBudget();
    budget.recordSync(elapsedMs, bytes);
    assertEquals(budget.allows(20, bytes), elapsedMs === QUICK_SYNC_MS_MAX);
    // The other disk has written its pages, so the next ones may be on this one.
    assertEquals([budget.allows(20, 0), budget.allows(20, bytes)], [true, false]);
  }
});
