import { assertEquals } from "../testing/assert.ts";
import { ManualClock } from "../testing/manual_clock.ts";
import { type LogFields, silentLog } from "./log_output.ts";
import { RateLimitedWarning } from "./rate_limited_warning.ts";

Deno.test("RateLimitedWarning: logs immediately, then once per minute with the suppressed count", () => {
  const clock = new ManualClock();
  const logged: LogFields[] = [];
  const warn = (_message: string, fields: LogFields = {}) => void logged.push(fields);
  const warning = new RateLimitedWarning("something", { ...silentLog, warn }, clock);
  warning.log({ i: 1 });
  for (let i = 0; i < 59; i++) {
    clock.advance(1000);
    warning.log({ i });
  }
  assertEquals(logged, [{ i: 1 }]);
  clock.advance(1000);
  warning.log({ i: 2 });
  clock.advance(60_000);
  warning.log({ i: 3 });
  assertEquals(logged, [{ i: 1 }, { i: 2, timesBefore: 59 }, { i: 3 }]);
});
