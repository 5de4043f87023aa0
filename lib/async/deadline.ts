/**
 * A timer that is cheap to postpone or clear, such as on every client request. Both only update the
 * due time: the underlying timer stays scheduled and checks the due time when it fires.
 */
import type { Clock, Timer } from "./clock.ts";

export class Deadline {
  /**
   * The due time and the underlying timer's fire time, on the monotonic clock. Infinity means
   * never.
   */
  private dueMs = Infinity;
  private firesMs = Infinity;
  private timer: Timer | null = null;

  /** `onDue` is called each time the deadline expires. */
  constructor(private readonly clock: Clock, private readonly onDue: () => void) {}

  /** Sets the deadline to `delayMs` milliseconds from now, replacing any earlier value. */
  set(delayMs: number): void {
    this.dueMs = this.clock.monotonic() + delayMs;
    if (this.dueMs < this.firesMs) this.arm(delayMs);
  }

  /** Clears the deadline until it is set again. */
  clear(): void {
    this.dueMs = Infinity;
  }

  /**
   * Clears the deadline and cancels the underlying timer. Call this when the deadline is no longer
   * needed.
   */
  cancel(): void {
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
    const remainingMs = this.dueMs - this.clock.monotonic();
    if (remainingMs > 0) return this.arm(remainingMs);
    this.dueMs = Infinity;
    this.onDue();
  }
}
