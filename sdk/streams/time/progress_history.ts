/** Keeps the earlier observations of progress, by which records age and partitions become idle. */
import type { OrderPlan } from "./order_plan.ts";
import type { Observations, Progress } from "./watermarks.ts";

/** The most observations that are kept for one `idleTimeout`. */
const OBSERVATIONS_MAX = 32;

/** A record is overdue after this many periods in which the upstream tasks processed all earlier input. */
const OVERDUE_PERIODS = 3;
const PERIOD_MS = 3_000;

interface Observation {
  readonly progress: Progress;
  readonly endMs: number;
}

export class ProgressHistory {
  private sequence = 0;
  private readonly recent: Observation[] = [];
  private settled: Progress | undefined;
  /** By topic, the starts of the latest consecutive periods without lag. */
  private readonly periods = new Map<string, Observation[]>();
  private readonly overdue = new Map<string, Progress>();
  /** For each source topic, the topics that feed its tasks through a repartition. */
  private readonly upstream = new Map<string, string[]>();

  constructor(plan: OrderPlan, private readonly idleTimeoutMs: number) {
    for (const { sources } of plan.windows.keys()) {
      const upstream = sources.flatMap((source) => plan.upstreamOf(source).slice(1));
      for (const { topic } of sources) this.upstream.set(topic, upstream.map(({ topic }) => topic));
    }
  }

  /** `latest` was read between these monotonic times. */
  add(latest: Progress, startMs: number, endMs: number): Observations {
    const { recent, idleTimeoutMs } = this;
    while (recent.length > 0 && recent[0].endMs + idleTimeoutMs <= startMs) {
      this.settled = recent.shift()!.progress;
    }
    const observation = { progress: latest, endMs };
    if (endMs - (recent.at(-1)?.endMs ?? -Infinity) >= idleTimeoutMs / OBSERVATIONS_MAX) {
      recent.push(observation);
    }
    for (const topic of this.upstream.keys()) this.updateOverdue(topic, observation);
    return {
      sequence: ++this.sequence,
      latest,
      settled: this.settled,
      overdue: new Map(this.overdue),
    };
  }

  private updateOverdue(topic: string, latest: Observation): void {
    const earlier = this.periods.get(topic) ?? [];
    const last = earlier.at(-1);
    if (last && latest.endMs - last.endMs < Math.max(PERIOD_MS, this.idleTimeoutMs)) return;
    const isProcessed = last &&
      this.upstream.get(topic)!.every((each) =>
        last.progress.get(each)!.every(({ endOffset }, i) =>
          latest.progress.get(each)![i].position >= endOffset
        )
      );
    const periods = isProcessed ? [...earlier, latest] : [latest];
    if (periods.length > OVERDUE_PERIODS) this.overdue.set(topic, periods.shift()!.progress);
    this.periods.set(topic, periods);
  }
}
