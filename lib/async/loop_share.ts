/**
 * Shares the event loop between one job and all other work. The job runs in short steps, with a
 * socket poll (`afterIoPoll`) between them. It gets half of the time while it makes progress, and
 * a growing share while it falls behind.
 */
import type { Clock } from "./clock.ts";

/** The maximum duration of a step. */
export const STEP_MS_MAX = 2;

/** The maximum ratio of the job's time to the time of all other work. */
const WEIGHT_MAX = 16;

/**
 * How often progress is checked, and the fraction of the remaining work that must be done per
 * interval.
 */
const PROGRESS_INTERVAL_MS = 250;
const PROGRESS_FRACTION_MIN = 0.05;

export class LoopShare {
  private weight = 1;
  private lastStepMs = 0;
  private stepStartMs: number;
  private stepEndMs: number;
  private lastCheckMs: number;
  private lastRemaining = Infinity;

  constructor(private readonly clock: Clock) {
    this.stepStartMs = this.stepEndMs = this.lastCheckMs = clock.monotonic();
  }

  /** Whether the job may run its next step. */
  mayStep(): boolean {
    return this.clock.monotonic() - this.stepEndMs >= this.lastStepMs / this.weight;
  }

  startStep(): void {
    this.stepStartMs = this.clock.monotonic();
  }

  /** Whether the current step has used up its time. */
  get isStepOver(): boolean {
    return this.clock.monotonic() - this.stepStartMs >= STEP_MS_MAX;
  }

  /** Ends the step. `remaining` returns the amount of work left, in any unit. */
  endStep(remaining: () => number): void {
    this.stepEndMs = this.clock.monotonic();
    this.lastStepMs = this.stepEndMs - this.stepStartMs;
    if (this.stepEndMs - this.lastCheckMs < PROGRESS_INTERVAL_MS) return;
    const current = remaining();
    const isProgressing = current <= this.lastRemaining * (1 - PROGRESS_FRACTION_MIN);
    this.weight = isProgressing
      ? Math.max(1, this.weight / 2)
      : Math.min(WEIGHT_MAX, this.weight * 2);
    this.lastCheckMs = this.stepEndMs;
    this.lastRemaining = current;
  }
}
