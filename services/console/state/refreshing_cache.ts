/** Caches a value that is expensive to load, for a time proportional to its load cost. */
import { awaitWithTimeout, type Clock, type Timer } from "../../../lib/async/clock.ts";

/** A cached value is refreshed once its age exceeds this multiple of its load time. */
const AGE_PER_COST = 400;

/**
 * A value with at most this many items is reloaded for every caller, so that a script sees its own
 * changes immediately.
 */
const UNCACHED_ITEMS_MAX = 500;

/**
 * Callers wait for a refresh that takes at most this long. Otherwise they get the stale value while
 * it is refreshed in the background.
 */
const WAIT_MS_MAX = 50;

/** A value older than this is never returned. */
const AGE_MS_MAX = 120_000;

/** A result that lacks unavailable parts is refreshed after this many milliseconds, to notice a recovery. */
const INCOMPLETE_AGE_MS_MAX = 10_000;

/** A value that has not been refreshed for this long is evicted. */
const IDLE_MS_MAX = 10 * 60_000;

export class RefreshingCache<T> {
  private cached: { readonly value: T; readonly atMs: number; readonly costMs: number } | null =
    null;
  private inFlight: Promise<T> | null = null;
  private evictionTimer: Timer | null = null;
  private isClosed = false;

  /** @param countOf Returns the number of topics or groups in a value. */
  constructor(
    private readonly clock: Clock,
    private readonly load: () => Promise<T>,
    private readonly countOf: (value: T) => number,
    private readonly isComplete: (value: T) => boolean = () => true,
  ) {}

  async get(): Promise<T> {
    const { cached } = this;
    if (cached === null || this.countOf(cached.value) <= UNCACHED_ITEMS_MAX) {
      return await this.refreshed();
    }
    const ageMs = this.clock.monotonic() - cached.atMs;
    const freshMs = this.isComplete(cached.value) ? AGE_MS_MAX : INCOMPLETE_AGE_MS_MAX;
    if (ageMs <= cached.costMs * AGE_PER_COST && ageMs <= freshMs) return cached.value;
    const refreshed = this.refreshed();
    if (cached.costMs <= WAIT_MS_MAX || ageMs > AGE_MS_MAX) return await refreshed;
    refreshed.catch(() => {}); // The next caller that waits for a refresh sees the error.
    return cached.value;
  }

  /** Like `get`, but resolves to null if no value is available within `ms`. */
  getWithTimeout(ms: number): Promise<T | null> {
    return awaitWithTimeout(this.clock, ms, this.get());
  }

  /** Like `get`, but never returns the cached value. */
  refreshed(): Promise<T> {
    return this.inFlight ??= this.refresh().finally(() => this.inFlight = null);
  }

  private async refresh(): Promise<T> {
    const startMs = this.clock.monotonic();
    const value = await this.load();
    // A timer would prevent the process from exiting.
    if (this.isClosed) return value;
    const atMs = this.clock.monotonic();
    this.cached = { value, atMs, costMs: atMs - startMs };
    this.evictionTimer?.cancel();
    this.evictionTimer = this.clock.schedule(IDLE_MS_MAX, () => this.cached = null);
    return value;
  }

  close(): void {
    this.isClosed = true;
    this.cached = null;
    this.evictionTimer?.cancel();
  }
}
