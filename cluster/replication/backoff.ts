/** An exponential backoff timer. The delay doubles after each failure and resets on success. */
import type { Clock, Timer } from "../../lib/async/clock.ts";

/** The initial delay. Brokers usually learn of an election within this time of each other. */
const INITIAL_MS = 10;

export class Backoff {
  private nextMs = INITIAL_MS;
  private timer: Timer | null = null;

  /** @param onExpired Called when the backoff ends. */
  constructor(
    private readonly clock: Clock,
    private readonly msMax: () => number,
    private readonly onExpired: () => void,
  ) {}

  get isWaiting(): boolean {
    return this.timer !== null;
  }

  /**
   * Whether the delay has reached its maximum, which suggests that the failure is not transient.
   */
  get isAtMax(): boolean {
    return this.nextMs >= this.msMax();
  }

  /** Starts a backoff. A failure during a backoff does not extend it. */
  fail(): void {
    if (this.timer !== null) return;
    this.timer = this.clock.schedule(Math.min(this.nextMs, this.msMax()), () => {
      this.timer = null;
      this.onExpired();
    });
    this.nextMs = Math.min(this.nextMs * 2, Math.max(INITIAL_MS, this.msMax()));
  }

  succeed(): void {
    this.nextMs = INITIAL_MS;
  }

  stop(): void {
    this.timer?.cancel();
    this.timer = null;
  }
}
