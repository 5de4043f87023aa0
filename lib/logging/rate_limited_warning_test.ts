import { assertEquals } from "../testing/assert.ts";
import { ManualClock } from "../testing/manual_clock.ts";
import { type LogFields, silentLog } from "./log_output.ts";
import { RareWarning } from "./rate_limited_warning.ts";

Deno.test("RateLimitedWarning: logs immediately, then once per minute with the suppressed count", () => {
  const clock = new ManualClock();
  const logged: LogFields[] = [];
  const warn = (_message: string, fields: LogFields = {}) => void logged.push(fields);
  const warning = new RareWarning("something", { ...silentLog, warn }, clock);
  warning.tell({ i: 1 });
  for (let i = 0; i < 59; i++) {
    clock.advance(1000);
    warning.tell({ i });
  }
  assertEquals(logged, [{ i: 1 }]);
  clock.advance(1000);
  warning.tell({ i: 2 });
  clock.advance(60_000);
  warning.tell({ i: 3 });
  assertEquals(logged, [{ i: 1 }, { i: 2, timesBefore: 59 }, { i: 3 }]);
});
