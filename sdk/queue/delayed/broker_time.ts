/** Follows the broker's clock, so that a worker with a fast clock starts no job early. */
import type { Clock } from "../../../lib/async/clock.ts";

const VALID_MS = 30_000;

/** A reading is behind by up to its round trip, so a slow one is replaced soon. */
const ROUND_TRIP_MS_MAX = 200;
const SLOW_VALID_MS = 1_000;

const STEP_MS_MIN = 1_000;

export class BrokerTime {
  /** The broker's time minus the monotonic time, including the round trip of a slow reading. */
  offsetMsMax = 0;
  private offsetMs = 0;
  private expiryMs = -Infinity;
  /** The local Unix time minus the monotonic time, at the last reading. */
  private localOffsetMs = Infinity;

  constructor(private readonly clock: Clock, private readonly read: () => Promise<number>) {}

  /** Whether the local time has jumped ahead since the last reading. The monotonic clock stops in a suspended machine. */
  get hasStepped(): boolean {
    return this.clock.now() - this.clock.monotonic() - this.localOffsetMs >= STEP_MS_MIN;
  }

  /** Returns a lower bound of the broker's Unix time. */
  async now(): Promise<number> {
    const startMs = this.clock.monotonic();
    if (startMs >= this.expiryMs || this.hasStepped) {
      const brokerMs = await this.read();
      const endMs = this.clock.monotonic();
      this.offsetMs = brokerMs - endMs;
      this.localOffsetMs = this.clock.now() - endMs;
      const isSlow = endMs - startMs > ROUND_TRIP_MS_MAX;
      this.offsetMsMax = brokerMs - (isSlow ? startMs : endMs);
      this.expiryMs = endMs + (isSlow ? SLOW_VALID_MS : VALID_MS);
    }
    return Math.floor(this.clock.monotonic() + this.offsetMs);
  }
}
