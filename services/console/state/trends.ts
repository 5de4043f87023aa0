/** Numbers that lists show again and again, and how they change from one time to the next. */
import type { Clock } from "../../../lib/async/clock.ts";
import type { Trend } from "../api/groups.ts";

/** Of how many things the numbers are remembered. */
const REMEMBERED_MAX = 50_000;

/** Lag goes up and down with each batch: what counts is the least of each of these times. */
const WINDOW_MS = 10_000;

/** Changes below this share are none. */
const STEADY_SHARE = 0.02;

/** Rates are those of this time at least. */
const RATE_MS_MIN = 1_000;

class Remembered<T> {
  private readonly entries = new Map<string, T>();

  get(key: string): T | undefined {
    return this.entries.get(key);
  }

  set(key: string, value: T): void {
    this.entries.delete(key);
    this.entries.set(key, value);
    if (this.entries.size <= REMEMBERED_MAX) return;
    const [oldest] = this.entries.keys();
    this.entries.delete(oldest);
  }
}

export class Trends {
  private readonly windows = new Remembered<
    { readonly beginMs: number; readonly least: number; readonly before: number | null }
  >();

  constructor(private readonly clock: Clock) {}

  /** Takes what a number is now. Returns how it changes, null until that can be told. */
  observe(key: string, value: number): Trend | null {
    const nowMs = this.clock.monotonic();
    let window = this.windows.get(key);
    if (window === undefined) window = { beginMs: nowMs, least: value, before: null };
    else if (nowMs - window.beginMs >= WINDOW_MS) {
      window = { beginMs: nowMs, least: value, before: window.least };
    } else if (value < window.least) window = { ...window, least: value };
    this.windows.set(key, window);
    const { least, before } = window;
    if (before === null) return null;
    if (Math.abs(least - before) <= STEADY_SHARE * Math.max(least, before)) return "steady";
    return least > before ? "growing" : "shrinking";
  }
}

export class Rates {
  private readonly seen = new Remembered<
    { readonly atMs: number; readonly total: number; readonly rate: number | null }
  >();

  constructor(private readonly clock: Clock) {}

  /** Takes what a total had come to at a time. Returns by how much it grows in a second, null until that can be told. */
  observe(key: string, total: number | null, atMs = this.clock.monotonic()): number | null {
    if (total === null) return null;
    const before = this.seen.get(key);
    if (before !== undefined && atMs - before.atMs < RATE_MS_MIN) return before.rate;
    const rate = before === undefined
      ? null
      : Math.max(0, total - before.total) * 1000 / (atMs - before.atMs);
    this.seen.set(key, { atMs, total, rate });
    return rate;
  }
}
