import { assertEquals } from "../testing/assert.ts";
import { ManualClock } from "../testing/manual_clock.ts";
import { type LogFields, silentLog } from "./log_output.ts";
import { RareWarning } from "./rate_limited_warning.ts";

Deno.test("rare warning: it is told at once, then once a minute, with how often it was due", () => {
  const clock = new ManualClock();
  const told: LogFields[] = [];
  const warn = (_message: string, fields: LogFields = {}) => void told.push(fields);
  const warning = new RareWarning("something", { ...silentLog, warn }, clock);
  warning.tell({ i: 1 });
  for (let i = 0; i < 59; i++) {
    clock.advance(1000);
    warning.tell({ i });
  }
  assertEquals(told, [{ i: 1 }]);
  clock.advance(1000);
  warning.tell({ i: 2 });
  clock.advance(60_000);
  warning.tell({ i: 3 });
  assertEquals(told, [{ i: 1 }, { i: 2, timesBefore: 59 }, { i: 3 }]);
});
