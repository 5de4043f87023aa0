/** What takes a while to find out, kept for a time that grows with what it costs. */
import { atMost, type Clock, type Timer } from "../../../lib/async/clock.ts";

/** What is kept is so many times as old as finding it out took, before that is done again. */
const AGE_PER_COST = 400;

/** A survey of no more things is made anew for everybody: a script sees at once what it has just done. */
const FEW_MAX = 500;

/** What takes no longer is waited for; else whoever asks gets what there is, and the next one more. */
const WAIT_MS_MAX = 50;

/** Nobody gets what is older than this. */
const AGE_MS_MAX = 120_000;

/** A result that lacks unavailable parts is refreshed after this many milliseconds, to notice a recovery. */
const INCOMPLETE_AGE_MS_MAX = 10_000;

/** Once nobody has asked for so long, it is forgotten. */
const IDLE_MS_MAX = 10 * 60_000;

export class Survey<T> {
  private known: { readonly value: T; readonly atMs: number; readonly costMs: number } | null =
    null;
  private underWay: Promise<T> | null = null;
  private forgetting: Timer | null = null;
  private isClosed = false;

  /** @param countOf Of how many topics or groups it is. */
  constructor(
    private readonly clock: Clock,
    private readonly find: () => Promise<T>,
    private readonly countOf: (value: T) => number,
    private readonly isComplete: (value: T) => boolean = () => true,
  ) {}

  async get(): Promise<T> {
    const { known } = this;
    if (known === null || this.countOf(known.value) <= FEW_MAX) return await this.renewed();
    const ageMs = this.clock.monotonic() - known.atMs;
    const freshMs = this.isComplete(known.value) ? AGE_MS_MAX : INCOMPLETE_AGE_MS_MAX;
    if (ageMs <= known.costMs * AGE_PER_COST && ageMs <= freshMs) return known.value;
    const renewed = this.renewed();
    if (known.costMs <= WAIT_MS_MAX || ageMs > AGE_MS_MAX) return await renewed;
    renewed.catch(() => {}); // The next one who waits for it is told.
    return known.value;
  }

  /** When what is kept was found out, on the monotonic clock. */
  get foundMs(): number {
    return this.known?.atMs ?? this.clock.monotonic();
  }

  /** What there is within so many milliseconds; null where that is nothing yet. */
  within(ms: number): Promise<T | null> {
    return atMost(this.clock, ms, this.get());
  }

  private renewed(): Promise<T> {
    return this.underWay ??= this.renew().finally(() => this.underWay = null);
  }

  private async renew(): Promise<T> {
    const beginMs = this.clock.monotonic();
    const value = await this.find();
    // A timer would keep the process from ending.
    if (this.isClosed) return value;
    const atMs = this.clock.monotonic();
    this.known = { value, atMs, costMs: atMs - beginMs };
    this.forgetting?.cancel();
    this.forgetting = this.clock.schedule(IDLE_MS_MAX, () => this.known = null);
    return value;
  }

  close(): void {
    this.isClosed = true;
    this.known = null;
    this.forgetting?.cancel();
  }
}
