import { assertEquals } from "../../../lib/testing/assert.ts";
import { CommitSchedule } from "./commit_schedule.ts";

Deno.test("CommitSchedule: a slow commit extends the interval only for a backlog, up to a limit", () => {
  const intervals = (intervalMs: number, commitMs: number) => {
    const schedule = new CommitSchedule(intervalMs);
    schedule.committed(-commitMs, 0);
    return [schedule.dueMs(false), schedule.dueMs(true)];
  };
  assertEquals(intervals(100, 5), [100, 100]);
  assertEquals(intervals(100, 700), [100, 700]);
  assertEquals(intervals(100, 30_000), [100, 2_000]);
  assertEquals(intervals(5_000, 30_000), [5_000, 5_000]);
});
