import { assertEquals } from "../../../lib/testing/assert.ts";
import { DueTimes } from "./due_times.ts";

const SCHEDULE = {
  startMs: 100,
  intervalMs: 1,
  recordsPerBatch: 10,
  warmupMs: 0,
  periodMs: 1_000,
} as const;

Deno.test("DueTimes: batches are due at fixed intervals, and all records of a batch at the same time", () => {
  const due = new DueTimes(SCHEDULE);
  assertEquals([0, 9, 10, 25, 1000].map((offset) => due.dueMs(offset)), [100, 100, 101, 102, 200]);
});

Deno.test("DueTimes: a broker stall adds latency to every record that was due during it", () => {
  const due = new DueTimes(SCHEDULE);
  // The broker responds immediately for 900 ms, stalls for 100 ms, and then delivers the whole
  // backlog.
  for (let batch = 0; batch < 1000; batch++) {
    due.arrived(batch * 10, batch < 900 ? due.dueMs(batch * 10) : 1100);
  }
  const { p50, p99, p999 } = due.result();
  // Only one response in 1,000 was slow, but one record in ten was delayed.
  assertEquals([p50, Math.round(p99 / 1000), Math.round(p999 / 1000)], [0, 90, 99]);
});

Deno.test("DueTimes: the warm-up is excluded, and periods start after it", () => {
  const due = new DueTimes({ ...SCHEDULE, warmupMs: 500, periodMs: 200 });
  for (let batch = 0; batch < 1000; batch++) {
    const lateMs = batch < 500 ? 70 : batch < 700 ? 1 : 2;
    due.arrived(batch * 10, due.dueMs(batch * 10) + lateMs);
  }
  const { p50, periods } = due.result();
  assertEquals([p50, ...periods.map((each) => each.p50)], [2000, 1000, 2000, 2000]);
});
