/** Exponential backoff timers. The delay doubles after each failure and resets on success. */
import { backoffMs } from "../../lib/async/backoff.ts";
import type { Clock, Timer } from "../../lib/async/clock.ts";

/** The initial delay. Brokers usually learn of an election within this time of each other. */
const INITIAL_MS = 10;

export class Backoff {
  private retries = 0;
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
    return backoffMs(this.retries, INITIAL_MS) >= this.msMax();
  }

  /** Starts a backoff. A failure during a backoff does not extend it. */
  fail(): void {
    if (this.timer !== null) return;
    this.timer = this.clock.schedule(backoffMs(this.retries++, INITIAL_MS, this.msMax()), () => {
      this.timer = null;
      this.onExpired();
    });
  }

  succeed(): void {
    this.retries = 0;
  }

  stop(): void {
    this.timer?.cancel();
    this.timer = null;
  }
}

/** A separate backoff for each item. Items with the same delay share a timer, and so a request. */
export class Backoffs<T extends { retries: number }> {
  private readonly delays = new Map<T, number>();
  private readonly timers = new Map<number, Timer>();

  constructor(
    private readonly clock: Clock,
    private readonly msMax: () => number,
    private readonly onExpired: (item: T) => void,
  ) {}

  has(item: T): boolean {
    return this.delays.has(item);
  }

  isAtMax({ retries }: T): boolean {
    return backoffMs(retries, INITIAL_MS) >= this.msMax();
  }

  add(item: T): void {
    if (this.has(item)) return;
    const ms = backoffMs(item.retries++, INITIAL_MS, this.msMax());
    this.delays.set(item, ms);
    if (!this.timers.has(ms)) this.timers.set(ms, this.clock.schedule(ms, () => this.expire(ms)));
  }

  delete(item: T): void {
    this.delays.delete(item);
  }

  stop(): void {
    for (const timer of this.timers.values()) timer.cancel();
  }

  private expire(ms: number): void {
    this.timers.delete(ms);
    for (const [item, delayMs] of [...this.delays]) {
      if (delayMs === ms && this.delays.delete(item)) this.onExpired(item);
    }
  }
}
