import type { ManualClock } from "../../lib/testing/manual_clock.ts";

/** Collects the delays of all timers from now on. A timer would keep a stopped node's process alive. */
export function recordTimers(clock: ManualClock): number[] {
  const delays: number[] = [];
  const schedule = clock.schedule.bind(clock);
  clock.schedule = (delayMs, run) => {
    delays.push(delayMs);
    return schedule(delayMs, run);
  };
  return delays;
}
