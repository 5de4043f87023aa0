import { assertEquals } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { EventLoopMonitor } from "./event_loop_monitor.ts";

Deno.test("EventLoopMonitor: the recent delay ignores a few stalls, reports many, and recovers", () => {
  const clock = new ManualClock();
  let stalledMs = 0;
  const monitor = new EventLoopMonitor({
    now: () => clock.now(),
    monotonic: () => clock.monotonic() + stalledMs,
    schedule: (delayMs, run) => clock.schedule(delayMs, run),
  });
  const tick = (times: number, lateMs: number) => {
    for (let i = 0; i < times; i++) {
      stalledMs += lateMs;
      clock.advance(100);
    }
    return monitor.recentDelayMs;
  };
  assertEquals([tick(2, 5_000), tick(10, 300), tick(600, 0)], [0, 300, 0]);
  monitor.stop();
});
