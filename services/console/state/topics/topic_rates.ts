/** The produce rates of all topics, measured over one common interval so that they can be ranked. */
import type { Clock } from "../../../../lib/async/clock.ts";

/** The sum of each topic's end offsets, by topic ID. Topics with an unavailable partition are omitted. */
export type EndOffsets = ReadonlyMap<string, number>;

const INTERVAL_MS_MIN = 1_000;

/** Between these bounds, the interval is this multiple of the time that a sample takes. */
const INTERVAL_PER_COST = 200;
const INTERVAL_MS_MAX = 60_000;

/** An average since an older sample says little about the current traffic. */
const SAMPLE_AGE_MS_MAX = 150_000;

interface Sample {
  readonly ends: EndOffsets;
  readonly atMs: number;
  readonly costMs: number;
  /** Null if there was no recent sample to compare with. */
  readonly rates: ReadonlyMap<string, number> | null;
}

export class TopicRates {
  private latest: Sample | null = null;
  private inFlight: Promise<Sample> | null = null;

  constructor(private readonly clock: Clock, private readonly load: () => Promise<EndOffsets>) {}

  /** Returns records per second by topic ID. It is empty until a call that is one second after the first. */
  async get(): Promise<ReadonlyMap<string, number>> {
    const { latest } = this;
    const sample = latest !== null && !this.isDue(latest)
      ? latest
      : await (this.inFlight ??= this.measure().finally(() => this.inFlight = null));
    return sample.rates ?? new Map();
  }

  private isDue({ atMs, costMs, rates }: Sample): boolean {
    const intervalMs = rates === null ? 0 : Math.min(INTERVAL_MS_MAX, INTERVAL_PER_COST * costMs);
    return this.clock.monotonic() - atMs >= Math.max(INTERVAL_MS_MIN, intervalMs);
  }

  private async measure(): Promise<Sample> {
    const atMs = this.clock.monotonic();
    const ends = await this.load();
    const before = this.latest;
    let rates: Map<string, number> | null = null;
    if (before !== null && atMs - before.atMs <= SAMPLE_AGE_MS_MAX) {
      rates = new Map();
      for (const [id, end] of ends) {
        const previous = before.ends.get(id);
        if (previous === undefined) continue;
        rates.set(id, Math.max(0, end - previous) * 1000 / (atMs - before.atMs));
      }
    }
    return this.latest = { ends, atMs, costMs: this.clock.monotonic() - atMs, rates };
  }
}
