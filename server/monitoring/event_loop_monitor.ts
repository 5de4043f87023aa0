/** How busy the event loop is: the share of time that it rests, and how late timers come. */
import { type Clock, every, type Timer } from "../../lib/async/clock.ts";
import { threadMs } from "../../lib/os/process_usage.ts";
import { Durations } from "../../metrics/durations.ts";
import { Numbers } from "../../metrics/numbers.ts";

/** How often a timer looks how late it is, in milliseconds. */
const TICK_MS = 100;

/** So many of them are recent: those of a minute. */
const RECENT_TICKS = 600;

export class EventLoopWatch {
  readonly delays = new Durations(new Numbers());
  private readonly recentMs = new Float32Array(RECENT_TICKS);
  private ticks = 0;
  private readonly timer: Timer;
  private workedMs = threadMs();
  private atMs: number;
  private dueMs: number;

  constructor(private readonly clock: Clock) {
    this.atMs = clock.monotonic();
    this.dueMs = this.atMs + TICK_MS;
    this.timer = every(clock, TICK_MS, () => {
      const nowMs = clock.monotonic();
      const delayMs = Math.max(0, nowMs - this.dueMs);
      this.delays.record(delayMs);
      this.recentMs[this.ticks++ % RECENT_TICKS] = delayMs;
      this.dueMs = nowMs + TICK_MS;
    });
  }

  /**
   * The 99th percentile of how late recent timers came, in milliseconds. Those before the start count as
   * punctual, so that one long moment of a young node is not a hundredth of its life.
   */
  get recentDelayMs(): number {
    return this.recentMs.toSorted()[Math.ceil(RECENT_TICKS * 0.99) - 1];
  }

  /** The share of time, from 0 to 1, in which it had nothing to do since this was last asked. */
  takeIdleShare(): number {
    const [nowMs, workedMs] = [this.clock.monotonic(), threadMs()];
    const busy = (workedMs - this.workedMs) / Math.max(1, nowMs - this.atMs);
    this.atMs = nowMs;
    this.workedMs = workedMs;
    return Math.min(1, Math.max(0, 1 - busy));
  }

  stop(): void {
    this.timer.cancel();
  }
}
