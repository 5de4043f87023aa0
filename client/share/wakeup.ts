/** Lets one loop sleep until its inputs change or a delay has passed. */
import type { Clock } from "../../lib/async/clock.ts";

export class Wakeup {
  private resume: (() => void) | null = null;

  constructor(private readonly clock: Clock) {}

  /** Resolves on the next `notify`, or after `delayMs`, which may be infinite. */
  wait(delayMs: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = delayMs === Infinity ? null : this.clock.schedule(delayMs, () => this.notify());
      this.resume = () => {
        timer?.cancel();
        resolve();
      };
    });
  }

  /** Has no effect unless the loop is waiting, so the loop must check its inputs before it waits. */
  notify(): void {
    const { resume } = this;
    this.resume = null;
    resume?.();
  }
}
