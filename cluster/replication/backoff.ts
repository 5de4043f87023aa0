/** How long something rests that has failed: twice as long each time, until it succeeds. */
import type { Clock, Timer } from "../../lib/async/clock.ts";

/** The first rest, in milliseconds: after an election, brokers learn of it within so much of each other. */
const FIRST_MS = 10;

export class Backoff {
  private nextMs = FIRST_MS;
  private timer: Timer | null = null;

  /** @param onOver Called when the rest is over. */
  constructor(
    private readonly clock: Clock,
    private readonly msMax: () => number,
    private readonly onOver: () => void,
  ) {}

  get isResting(): boolean {
    return this.timer !== null;
  }

  /** Whether it has failed so often that it will not pass by itself, as it seems. */
  get isLong(): boolean {
    return this.nextMs >= this.msMax();
  }

  /** What fails during a rest does not make it longer. */
  fail(): void {
    if (this.timer !== null) return;
    this.timer = this.clock.schedule(Math.min(this.nextMs, this.msMax()), () => {
      this.timer = null;
      this.onOver();
    });
    this.nextMs = Math.min(this.nextMs * 2, Math.max(FIRST_MS, this.msMax()));
  }

  succeed(): void {
    this.nextMs = FIRST_MS;
  }

  stop(): void {
    this.timer?.cancel();
    this.timer = null;
  }
}
