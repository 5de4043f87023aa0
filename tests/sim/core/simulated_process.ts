/**
 * The time of one process: it drifts against that of others, stands still while the process hangs, and ends
 * with it. Nothing that a process waits for comes once it is dead.
 */
import type { Clock, Timer } from "../../../lib/async/clock.ts";

export class Life implements Clock {
  isAlive = true;
  private readonly beganMs: number;
  /** What is to be done once the process goes on; null while it runs. */
  private held: (() => void)[] | null = null;

  /**
   * @param drift How much faster its time goes than that of `base`: 0.01 for one percent.
   * @param aheadMs What its wall clock is ahead by.
   */
  constructor(
    private readonly base: Clock,
    private readonly drift = 0,
    private readonly aheadMs = 0,
  ) {
    this.beganMs = base.now();
  }

  monotonic(): number {
    return (this.base.now() - this.beganMs) * (1 + this.drift);
  }

  now(): number {
    return this.beganMs + this.aheadMs + Math.floor(this.monotonic());
  }

  schedule(delayMs: number, run: () => void): Timer {
    let isWanted = true;
    const delay = Math.ceil(Math.max(0, delayMs) / (1 + this.drift));
    const timer = this.base.schedule(delay, () => this.run(() => isWanted && run()));
    return {
      cancel() {
        isWanted = false;
        timer.cancel();
      },
    };
  }

  /** Has the process do something, as soon as it runs. */
  run(work: () => void): void {
    if (!this.isAlive) return;
    if (this.held === null) work();
    else this.held.push(work);
  }

  hang(): void {
    this.held ??= [];
  }

  resume(): void {
    const held = this.held ?? [];
    this.held = null;
    for (const work of held) this.run(work);
  }
}
