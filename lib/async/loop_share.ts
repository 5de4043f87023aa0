/**
 * Shares the event loop between one job that is done in short steps, between which sockets have their
 * turn (`afterSockets`), and everything else: both get half of it while the job gets on; a job that
 * everything else outruns gets more, bit by bit.
 */
import type { Clock } from "./clock.ts";

/** How long a step may take, in milliseconds. */
export const STEP_MS_MAX = 2;

/** By how much a job may be preferred to everything else. */
const WEIGHT_MAX = 16;

/** How often is looked whether it gets on, in milliseconds, and what share of it must be done by then. */
const PROGRESS_MS = 250;
const PROGRESS_SHARE = 0.05;

export class LoopShare {
  private weight = 1;
  private lastStepMs = 0;
  private stepBeginMs: number;
  private stepEndMs: number;
  private progressMs: number;
  private leftThen = Infinity;

  constructor(private readonly clock: Clock) {
    this.stepBeginMs = this.stepEndMs = this.progressMs = clock.monotonic();
  }

  /** Whether the job may take its next step. */
  mayStep(): boolean {
    return this.clock.monotonic() - this.stepEndMs >= this.lastStepMs / this.weight;
  }

  beginStep(): void {
    this.stepBeginMs = this.clock.monotonic();
  }

  /** Whether the step has taken as long as it may. */
  get isStepOver(): boolean {
    return this.clock.monotonic() - this.stepBeginMs >= STEP_MS_MAX;
  }

  /** Ends the step; `left` tells how much is left to be done, in any unit. */
  endStep(left: () => number): void {
    this.stepEndMs = this.clock.monotonic();
    this.lastStepMs = this.stepEndMs - this.stepBeginMs;
    if (this.stepEndMs - this.progressMs < PROGRESS_MS) return;
    const now = left();
    const getsOn = now <= this.leftThen * (1 - PROGRESS_SHARE);
    this.weight = getsOn ? Math.max(1, this.weight / 2) : Math.min(WEIGHT_MAX, this.weight * 2);
    this.progressMs = this.stepEndMs;
    this.leftThen = now;
  }
}
