/** Derives watermarks from the group's committed offsets and the topics' end offsets (ADR 47). */
import {
  NO_STREAM_TIME,
  type OrderCommit,
  topicKey,
} from "../../../protocol/data/streams_commit.ts";
import type { Layout } from "../cluster/layout.ts";
import type { SourcePlan } from "../model/plan.ts";
import type { OrderPlan, WindowPlan } from "./order_plan.ts";
import { WRITERS_MAX } from "./stamp.ts";

/** The fields must be read from the cluster in this order, each for all partitions. */
export interface PartitionProgress {
  /** The writers of the earlier records had committed. It may be `Infinity` if no topic carries final results. */
  readonly stableOffset: number;
  /** The committed offset, or else the log start offset. */
  readonly position: number;
  readonly commit: OrderCommit | undefined;
  /** The high watermark. */
  readonly endOffset: number;
}

/** By topic and partition. */
export type Progress = ReadonlyMap<string, readonly PartitionProgress[]>;

/** No record before `time` is expected. The partition is the one that keeps it from being later. */
export interface Watermark {
  readonly time: number;
  readonly topic: string;
  readonly partition: number;
}

export const UNBOUNDED: Watermark = { time: Infinity, topic: "", partition: -1 };
export const UNKNOWN: Watermark = { time: NO_STREAM_TIME, topic: "", partition: -1 };

/** A `new` record is younger than the watermarks. A `settled` one has waited for `idleTimeout`. */
export type Age = "new" | "known" | "settled";

/** Once all records up to `orderTime` are processed, a window operator may advance to `streamTime`. */
export interface Closing {
  readonly orderTime: number;
  readonly streamTime: number;
}

export function earlier(a: Watermark, b: Watermark): Watermark {
  return b.time < a.time ? b : a;
}

export function writerCount({ topics }: Layout, sources: readonly SourcePlan[]): number {
  return Math.max(...sources.map(({ topic }) => topics.get(topic)!.partitions));
}

export interface Observations {
  /** It increases with each observation. */
  readonly sequence: number;
  readonly latest: Progress;
  /** From at least `idleTimeout` before `latest`. */
  readonly settled: Progress | undefined;
  /** By topic, an observation after which its upstream tasks have had no lag for a long time. */
  readonly overdue: ReadonlyMap<string, Progress>;
}

export class Watermarks {
  private readonly cache = {
    known: new Map<string, Watermark[]>(),
    settled: new Map<string, Watermark[]>(),
  };

  constructor(
    private readonly plan: OrderPlan,
    private readonly layout: Layout,
    readonly observed: Observations,
  ) {}

  /** The watermarks of a partition apply once it has been fetched up to here. */
  endOffset(topic: string, partition: number): number {
    return this.observed.latest.get(topic)![partition].endOffset;
  }

  ageOf(topic: string, partition: number, offset: number): Age {
    const { latest, settled } = this.observed;
    if (offset >= latest.get(topic)![partition].stableOffset) return "new";
    return offset < (settled?.get(topic)?.[partition].endOffset ?? 0) ? "settled" : "known";
  }

  isOverdue(topic: string, partition: number, offset: number): boolean {
    return offset < (this.observed.overdue.get(topic)?.get(topic)?.[partition].endOffset ?? 0);
  }

  /** The watermark of a partition that is processed up to `position` and `time`. */
  timeAt(topic: string, partition: number, position: number, time: number, age: Age): number {
    const settledEnd = this.observed.settled?.get(topic)?.[partition].endOffset ?? Infinity;
    if (age !== "settled" || position < settledEnd) return time;
    // Ties stop waiting too, or coarse timestamps, such as dates, would hold records for a day.
    return settledEnd >= this.endOffset(topic, partition) ? Infinity : time + 1;
  }

  /** The watermark of each writer of an ordered topic. */
  ofWriters(topic: string, age: Exclude<Age, "new">): readonly Watermark[] {
    const cached = this.cache[age].get(topic);
    if (cached !== undefined) return cached;
    const { sources, windows } = this.plan.topics.get(topic)!;
    const all = [
      ...sources.map((source) => this.ofSource(source.topic, age)),
      ...windows.map((window) => this.ofWindow(window)),
    ];
    const writers: Watermark[] = [];
    for (const [partition, watermark] of all.flatMap((each) => [...each.entries()])) {
      const writer = partition % WRITERS_MAX;
      writers[writer] = earlier(writers[writer] ?? UNBOUNDED, watermark);
    }
    this.cache[age].set(topic, writers);
    return writers;
  }

  private ofSource(topic: string, age: Exclude<Age, "new">): Watermark[] {
    const upstream = this.plan.topics.has(topic)
      ? this.ofWriters(topic, age).reduce(earlier)
      : null;
    return this.observed.latest.get(topic)!.map(({ position, commit, endOffset }, partition) => {
      if (upstream !== null && position >= endOffset) return upstream;
      const time = this.timeAt(topic, partition, position, commit?.time ?? NO_STREAM_TIME, age);
      return earlier(upstream ?? UNBOUNDED, { time, topic, partition });
    });
  }

  /** A task whose operator is behind another task's has yet to emit the results in between. */
  private ofWindow(window: WindowPlan): Watermark[] {
    const tasks = this.timesOf(window, this.observed.latest);
    const streamTime = Math.max(...tasks.map(({ streamTime }) => streamTime));
    return tasks.map(({ closedTime }, partition) =>
      closedTime < streamTime
        ? { time: closedTime + 1, topic: window.sources[0].topic, partition }
        : UNBOUNDED
    );
  }

  /** The latest stream time that the operator has reached in any task. It is as old as a settled record. */
  closingOf(window: WindowPlan): Closing | undefined {
    const { settled } = this.observed;
    return settled &&
      this.timesOf(window, settled).reduce((a, b) => b.streamTime > a.streamTime ? b : a);
  }

  private timesOf(
    { sources, changelog }: WindowPlan,
    progress: Progress,
  ): (Closing & { closedTime: number })[] {
    const key = topicKey(this.layout.topics.get(changelog)!.topicId);
    return Array.from({ length: writerCount(this.layout, sources) }, (_, partition) => {
      const times = sources.map(({ topic }) =>
        progress.get(topic)![partition]?.commit?.windows?.[key]
      );
      const [streamTime, orderTime, closedTime] = times.find(Boolean) ??
        Array(3).fill(NO_STREAM_TIME);
      return { streamTime, orderTime, closedTime };
    });
  }
}
