import { assertEquals } from "../../lib/testing/assert.ts";
import { countLate, LATE_MS, SLOW_MS, slowestOf, WriteLog } from "./write_log.ts";

const START_MS = 1_000_000;
const INTERVAL_MS = 40;
const dueMsOf = (number: number): number => START_MS + number * INTERVAL_MS;

Deno.test("WriteLog: a write belongs to the period in which it was due, whenever it completes", () => {
  const log = new WriteLog(START_MS, INTERVAL_MS);
  for (const number of [0, 1, 2, 3]) log.complete(number, "acknowledged", 60_000 + number);
  const writes = log.dueIn({ startMs: dueMsOf(1), endMs: dueMsOf(3) });
  assertEquals(writes.map(({ latencyMs }) => latencyMs), [60_001, 60_002]);
  assertEquals(slowestOf(writes).dueMs, dueMsOf(2));
});

Deno.test("countLate(): failed and unreported writes are late, however recent they are", () => {
  const log = new WriteLog(START_MS, INTERVAL_MS);
  log.complete(0, "acknowledged", LATE_MS);
  log.complete(1, "acknowledged", LATE_MS + 1);
  log.complete(2, "failed", 1);
  log.complete(4, "acknowledged", SLOW_MS);
  const writes = log.dueIn({ startMs: START_MS, endMs: dueMsOf(5) }, dueMsOf(5));
  assertEquals({ due: writes.length, late: countLate(writes), slow: countLate(writes, SLOW_MS) }, {
    due: 5,
    late: 3,
    slow: 4,
  });
  assertEquals(log.acknowledgedNumbers(), [0, 1, 4]);
});
