/**
 * The clock and scheduler of one process. Its time drifts relative to other processes. Its timers
 * and I/O are deferred while it hangs, and dropped after it ends.
 */
import type { Clock, Timer } from "../../../lib/async/clock.ts";

export class SimulatedProcess implements Clock {
  isAlive = true;
  /** Returns the injected error of the wall clock. */
  clockErrorMs: () => number = () => 0;
  private readonly startMs: number;
  /** The callbacks to run when the process resumes, or null if it is not hanging. */
  private deferred: (() => void)[] | null = null;

  /**
   * @param drift How much faster this clock runs than `base`: 0.01 for one percent.
   * @param offsetMs How far its wall clock is ahead.
   */
  constructor(
    private readonly base: Clock,
    private readonly drift = 0,
    private readonly offsetMs = 0,
  ) {
    this.startMs = base.now();
  }

  monotonic(): number {
    return (this.base.now() - this.startMs) * (1 + this.drift);
  }

  now(): number {
    return this.startMs + this.offsetMs + this.clockErrorMs() + Math.floor(this.monotonic());
  }

  schedule(delayMs: number, run: () => void): Timer {
    let isScheduled = true;
    const delay = Math.ceil(Math.max(0, delayMs) / (1 + this.drift));
    const timer = this.base.schedule(delay, () => this.run(() => isScheduled && run()));
    return {
      cancel() {
        isScheduled = false;
        timer.cancel();
      },
    };
  }

  /** Runs a callback in this process, as soon as it is not hanging. */
  run(work: () => void): void {
    if (!this.isAlive) return;
    if (this.deferred === null) work();
    else this.deferred.push(work);
  }

  hang(): void {
    this.deferred ??= [];
  }

  resume(): void {
    const deferred = this.deferred ?? [];
    this.deferred = null;
    for (const work of deferred) this.run(work);
  }
}
