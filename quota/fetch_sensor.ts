/**
 * The sensor of a `consumer_byte_rate`. As in Kafka, a response passes if it fits the windows. One that never
 * would may overdraw the quota, and is then a debt outside the windows, so that other responses still fit.
 *
 * The debt belongs to the quota, so a client cannot shed it by reconnecting. It is paid with the quota that other
 * responses leave, and the next overdraft waits for that.
 */
import { RateSensor, roundThrottleMs } from "./rate_sensor.ts";
import type { RateWindows } from "./windowed_rate.ts";

const MS_PER_SECOND = 1000;

/** The part of the quota that responses may use during a debt. Without a limit, it might never be paid. */
const SHARE_DURING_DEBT = 0.5;

interface Debt {
  readonly startMs: number;
  /** The quota at that time. A change cancels the debt. */
  readonly limit: number;
  overdrawnBytes: number;
  /** The size of the responses that have passed since. */
  passedBytes: number;
}

export class FetchSensor extends RateSensor {
  private debt: Debt | null = null;
  /** The bytes that passed outside a debt, and that the quota had not covered at the last such response. */
  private unpaidBytes = 0;
  private unpaidAtMs = 0;
  /** When the client that may overdraw next started to wait, and until when it must retry to keep its turn. */
  private longestWaitSinceMs = 0;
  private longestWaitUntilMs = -Infinity;

  constructor(limit: number, private readonly windows: RateWindows, nowMs: number) {
    super(limit, windows, nowMs);
  }

  /** Returns the time until the debt is paid if no further response passes, or 0 if there is none. */
  debtMs(nowMs: number): number {
    const { debt, limit } = this;
    if (debt?.limit !== limit) return 0;
    const paidMs = debt.startMs + (debt.overdrawnBytes + debt.passedBytes) / limit * MS_PER_SECOND;
    return roundThrottleMs(paidMs - nowMs);
  }

  /** The bytes that may pass now in spite of the debt. The first window's share is available immediately. */
  private allowance(nowMs: number): number {
    if (this.debtMs(nowMs) === 0) return Infinity;
    const { startMs, passedBytes } = this.debt!;
    const seconds = (nowMs - startMs + this.windows.windowMs) / MS_PER_SECOND;
    return this.limit * SHARE_DURING_DEBT * seconds - passedBytes;
  }

  override remaining(nowMs: number): number {
    return Math.min(super.remaining(nowMs), this.allowance(nowMs));
  }

  /** Returns how long a response must wait until it fits, and records nothing. */
  throttleMs(bytes: number, nowMs: number): number {
    const windowsMs = this.record(bytes, nowMs);
    this.count(-bytes, nowMs);
    const missingBytes = bytes - this.allowance(nowMs);
    const allowedMs = Math.ceil(missingBytes / (this.limit * SHARE_DURING_DEBT) * MS_PER_SECOND);
    return Math.max(windowsMs, roundThrottleMs(allowedMs, this.debtMs(nowMs)));
  }

  /** Records a response that fits. */
  pass(bytes: number, nowMs: number): void {
    this.count(bytes, nowMs);
    if (this.debtMs(nowMs) > 0) this.debt!.passedBytes += bytes;
    else {
      this.unpaidBytes = this.unpaid(nowMs) + bytes;
      this.unpaidAtMs = nowMs;
    }
  }

  /** It is at most the quota of all windows, because they have forgiven any earlier excess. */
  private unpaid(nowMs: number): number {
    const { limit, windows: { windows, windowMs } } = this;
    const bytes = this.unpaidBytes - limit * (nowMs - this.unpaidAtMs) / MS_PER_SECOND;
    return bytes > 0 ? Math.min(bytes, limit * windows * windowMs / MS_PER_SECOND) : 0;
  }

  /** Records a response that does not fit. A new debt includes the earlier responses that are not paid for yet. */
  overdraw(bytes: number, nowMs: number): void {
    if (this.debtMs(nowMs) === 0) {
      const overdrawnBytes = this.unpaid(nowMs);
      this.debt = { startMs: nowMs, limit: this.limit, overdrawnBytes, passedBytes: 0 };
      this.unpaidBytes = 0;
    }
    this.debt!.overdrawnBytes += bytes;
  }

  /**
   * Records a response that is sent whether or not it fits, and returns its throttle time. An excess of up to one
   * window stays in the windows, where it delays other clients no longer than that.
   */
  charge(bytes: number, nowMs: number): number {
    if (this.throttleMs(bytes, nowMs) > this.windows.windowMs) {
      this.overdraw(bytes, nowMs);
      return this.debtMs(nowMs);
    }
    this.pass(bytes, nowMs);
    return this.throttleMs(0, nowMs);
  }

  /** Notes a client that has been throttled since `sinceMs`, and is expected to retry within `retryMs`. */
  noteWait(sinceMs: number, nowMs: number, retryMs: number): void {
    if (!this.isLongestWait(sinceMs, nowMs)) return;
    this.longestWaitSinceMs = sinceMs;
    this.longestWaitUntilMs = nowMs + retryMs;
  }

  /** Notes that the client that was throttled since `sinceMs` has been served. */
  endWait(sinceMs: number): void {
    if (sinceMs <= this.longestWaitSinceMs) this.longestWaitUntilMs = -Infinity;
  }

  /** One client overdraws at a time, and it is the one that has waited longest. */
  mayOverdraw(sinceMs: number, nowMs: number): boolean {
    return this.debtMs(nowMs) === 0 && this.isLongestWait(sinceMs, nowMs);
  }

  private isLongestWait(sinceMs: number, nowMs: number): boolean {
    return sinceMs <= this.longestWaitSinceMs || nowMs > this.longestWaitUntilMs;
  }
}
