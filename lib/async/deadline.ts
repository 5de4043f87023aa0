/**
 * A timer for what is put off or called off all the time, as with every request of a client. Only its
 * time changes then: the clock's own timer stays, and looks at the time when it fires.
 */
import type { Clock, Timer } from "./clock.ts";

export class Deadline {
  /** When it is due, and when the clock's timer fires: on the monotonic clock, Infinity for never. */
  private dueMs = Infinity;
  private firesMs = Infinity;
  private timer: Timer | null = null;

  /** `onDue` is called each time that a deadline is reached. */
  constructor(private readonly clock: Clock, private readonly onDue: () => void) {}

  /** It is due in `delayMs` milliseconds, whatever was said before. */
  set(delayMs: number): void {
    this.dueMs = this.clock.monotonic() + delayMs;
    if (this.dueMs < this.firesMs) this.arm(delayMs);
  }

  /** It is not due any more, until it is set again. */
  clear(): void {
    this.dueMs = Infinity;
  }

  /** The same for what is not going to be set again: nothing of it stays. */
  end(): void {
    this.clear();
    this.timer?.cancel();
    this.timer = null;
    this.firesMs = Infinity;
  }

  private arm(delayMs: number): void {
    this.timer?.cancel();
    this.firesMs = this.dueMs;
    this.timer = this.clock.schedule(delayMs, () => this.fire());
  }

  private fire(): void {
    this.timer = null;
    this.firesMs = Infinity;
    if (this.dueMs === Infinity) return;
    const restMs = this.dueMs - this.clock.monotonic();
    if (restMs > 0) return this.arm(restMs);
    this.dueMs = Infinity;
    this.onDue();
  }
}
