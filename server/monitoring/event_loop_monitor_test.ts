import { assertEquals } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { EventLoopWatch } from "./event_loop_monitor.ts";

Deno.test("event loop: a few long moments are no overload, many are, and they are forgotten", () => {
  const clock = new ManualClock();
  let heldMs = 0;
  const watch = new EventLoopWatch({
    now: () => clock.now(),
    monotonic: () => clock.monotonic() + heldMs,
    schedule: (delayMs, run) => clock.schedule(delayMs, run),
  });
  const tick = (times: number, lateMs: number) => {
    for (let i = 0; i < times; i++) {
      heldMs += lateMs;
      clock.advance(100);
    }
    return watch.recentDelayMs;
  };
  assertEquals([tick(2, 5_000), tick(10, 300), tick(600, 0)], [0, 300, 0]);
  watch.stop();
});
