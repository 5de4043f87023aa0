import { assertEquals } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { Throttle } from "./throttle.ts";

function createThrottle(bytesPerSecond: number) {
  const clock = new ManualClock();
  const sleeps: number[] = [];
  const throttle = new Throttle(clock, (ms) => {
    sleeps.push(ms);
    clock.advance(ms);
  }, bytesPerSecond);
  return { clock, sleeps, throttle };
}

Deno.test("Throttle: sleeps long enough to bring the rate down to the limit", () => {
  const { clock, sleeps, throttle } = createThrottle(1000);
  throttle.add(500);
  clock.advance(301);
  throttle.add(500);
  assertEquals(sleeps, [699]);
  clock.advance(301);
  throttle.add(301);
  assertEquals(sleeps, [699]);
});

Deno.test("Throttle: checks the rate only after the check interval", () => {
  const { clock, sleeps, throttle } = createThrottle(1000);
  clock.advance(300);
  throttle.add(1_000_000);
  assertEquals(sleeps, []);
});

Deno.test("Throttle: never sleeps without a limit", () => {
  for (const limit of [Infinity, Number.MAX_VALUE]) {
    const { clock, sleeps, throttle } = createThrottle(limit);
    clock.advance(1000);
    throttle.add(Number.MAX_SAFE_INTEGER);
    assertEquals(sleeps, []);
  }
});
