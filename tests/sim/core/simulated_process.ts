/**
 * The clock and scheduler of one process. Its time drifts relative to other processes. Its timers
 * and I/O are deferred while it hangs or computes, and dropped after it ends.
 */
import type { Clock, Timer } from "../../../lib/async/clock.ts";

/** Between two slices of a computation, the event loop runs for this long. */
const SLICE_GAP_MS = 2;

export class SimulatedProcess implements Clock {
  isAlive = true;
  /** Returns the injected error of the wall clock. */
  clockErrorMs: () => number = () => 0;
  private readonly startMs: number;
  /** The callbacks to run once the process neither hangs nor computes. */
  private readonly deferred: (() => void)[] = [];
  private isHanging = false;
  private isInSlice = false;
  /** The CPU time that `compute` has not finished spending. */
  private backlogMs = 0;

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

  /** Runs a callback in this process, as soon as it neither hangs nor computes. */
  run(work: () => void): void {
    if (!this.isAlive) return;
    if (this.isHanging || this.isInSlice) this.deferred.push(work);
    else work();
  }

  hang(): void {
    this.isHanging = true;
  }

  resume(): void {
    this.isHanging = false;
    this.runDeferred();
  }

  /** Spends CPU time after any that is still due. It blocks the event loop for `sliceMs` at a time. */
  compute(durationMs: number, sliceMs: number): void {
    const wasIdle = this.backlogMs === 0;
    this.backlogMs += durationMs;
    if (wasIdle) this.scheduleSlice(0, sliceMs);
  }

  private scheduleSlice(delayMs: number, sliceMs: number): void {
    if (this.backlogMs === 0) return;
    this.schedule(delayMs, () => {
      const durationMs = Math.min(sliceMs, this.backlogMs);
      this.isInSlice = true;
      this.base.schedule(durationMs, () => {
        this.isInSlice = false;
        this.backlogMs -= durationMs;
        this.scheduleSlice(SLICE_GAP_MS, sliceMs);
        this.runDeferred();
      });
    });
  }

  private runDeferred(): void {
    for (const work of this.deferred.splice(0)) this.run(work);
  }
}
