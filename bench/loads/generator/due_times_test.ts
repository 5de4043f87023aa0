import { assertEquals } from "../../../lib/testing/assert.ts";
import { DueTimes } from "./due_times.ts";

const SCHEDULE = {
  beginMs: 100,
  intervalMs: 1,
  recordsPerBatch: 10,
  warmupMs: 0,
  periodMs: 1_000,
} as const;

Deno.test("due times: batches are due at fixed times, all records of one together", () => {
  const due = new DueTimes(SCHEDULE);
  assertEquals([0, 9, 10, 25, 1000].map((offset) => due.dueMs(offset)), [100, 100, 101, 102, 200]);
});

Deno.test("due times: a broker that stands still is late for all that was due meanwhile", () => {
  const due = new DueTimes(SCHEDULE);
  // It answers at once for 900 ms, then stands still for 100 ms, which ends all waiting together.
  for (let batch = 0; batch < 1000; batch++) {
    due.arrived(batch * 10, batch < 900 ? due.dueMs(batch * 10) : 1100);
  }
  const { p50, p99, p999 } = due.result();
  // One answer in a thousand was slow; one record in ten waited.
  assertEquals([p50, Math.round(p99 / 1000), Math.round(p999 / 1000)], [0, 90, 99]);
});

Deno.test("due times: periods begin after the warm-up, which does not count", () => {
  const due = new DueTimes({ ...SCHEDULE, warmupMs: 500, periodMs: 200 });
  for (let batch = 0; batch < 1000; batch++) {
    const lateMs = batch < 500 ? 70 : batch < 700 ? 1 : 2;
    due.arrived(batch * 10, due.dueMs(batch * 10) + lateMs);
  }
  const { p50, periods } = due.result();
  assertEquals([p50, ...periods.map((each) => each.p50)], [2000, 1000, 2000, 2000]);
});
