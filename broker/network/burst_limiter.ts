/** Spreads work that many connections start at the same time over several event loop iterations. */
import { afterIoPoll, type Clock } from "../../lib/async/clock.ts";
import { STEP_MS_MAX } from "../../lib/async/pacer.ts";

/** How many delayed callers continue per iteration. */
const BATCH_SIZE = 8;

export class BurstLimiter {
  /** Holds at most one entry per connection. */
  private readonly delayed: (() => void)[] = [];
  /** When the first caller of this iteration arrived; null if there was none. */
  private startMs: number | null = null;

  constructor(private readonly clock: Clock) {}

  /** Null if the caller may continue now. */
  wait(): Promise<void> | null {
    const startMs = this.startMs ?? this.start();
    if (this.delayed.length === 0 && this.clock.monotonic() - startMs < STEP_MS_MAX) return null;
    return new Promise((resolve) => this.delayed.push(resolve));
  }

  private start(): number {
    afterIoPoll(this.clock, () => {
      this.startMs = null;
      for (const resume of this.delayed.splice(0, BATCH_SIZE)) resume();
      if (this.delayed.length > 0) this.start();
    });
    return this.startMs = this.clock.monotonic();
  }
}
