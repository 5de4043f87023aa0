/** Orders the inputs of one task by order time, and closes its windows together with those of the other tasks (ADR 47). */
import {
  NO_STREAM_TIME,
  type OrderCommit,
  topicKey,
} from "../../../protocol/data/streams_commit.ts";
import type { NodePlan } from "../model/plan.ts";
import type { InputHead, InputOrder, InputRecord, WindowClock } from "../model/task.ts";
import type { WindowPlan } from "./order_plan.ts";
import { type OrderEnvironment, SourceTime } from "./source_time.ts";
import {
  type Closing,
  earlier,
  UNBOUNDED,
  type Watermark,
  type Watermarks,
  writerCount,
} from "./watermarks.ts";

/** By topic. */
export interface OrderStart {
  readonly offsets: ReadonlyMap<string, number>;
  readonly orders: ReadonlyMap<string, OrderCommit | undefined>;
}

export class TaskOrder implements InputOrder {
  /** In the order of the task's sources. */
  readonly sources: readonly SourceTime[];
  readonly hasMerge: boolean;
  /** The host resets this when it has committed. */
  needsCommit = false;
  /** The heads at the last choice, if none could be taken. */
  private blocked: readonly InputHead[] | null = null;
  /** The indexes of the sources, in the order that breaks ties. */
  private readonly ranked: readonly number[];
  private readonly windows: readonly WindowTime[];

  constructor({ offsets, orders }: OrderStart, private readonly environment: OrderEnvironment) {
    const { plan, layout, task: { sources, subtopology } } = environment;
    this.sources = sources.map((source) =>
      new SourceTime(source, offsets.get(source.topic)!, orders.get(source.topic), environment)
    );
    this.hasMerge = this.sources.some(({ merge }) => merge !== null);
    const ranks = sources.map((source) => plan.rankOf(source, subtopology));
    this.ranked = [...sources.keys()].sort((a, b) =>
      this.sources[a].round - this.sources[b].round || ranks[a] - ranks[b]
    );
    this.windows = plan.windows.get(subtopology)!.map((window) => {
      const key = topicKey(layout.topics.get(window.changelog)!.topicId);
      const committed = Array.from(orders.values(), (order) => order?.windows?.[key]).find(Boolean);
      const feeding = this.sources.filter((_, i) => window.sources.includes(sources[i]));
      const isPartitioned = writerCount(layout, window.sources) > 1;
      return new WindowTime(window, key, feeding, committed, isPartitioned);
    });
  }

  get hasWindows(): boolean {
    return this.windows.length > 0;
  }

  /** Whether the task has work that only later watermarks or records can release. */
  get isHeld(): boolean {
    const { blocked } = this;
    return blocked !== null &&
      this.sources.some(({ merge }, i) =>
        blocked[i].next !== undefined || merge?.isEmpty === false
      );
  }

  /** The partition that the task's records wait for, or null if they do not, or only for a response. */
  get heldBackBy(): Watermark | null {
    if (!this.isHeld) return null;
    const { partition } = this.environment.task;
    const lowest = (age: "known" | "settled") =>
      this.sources.filter((_, i) => this.blocked![i].next === undefined)
        .map((source) =>
          source.merge
            ? source.awaitedWriter(age)
            : { topic: source.topic, partition, time: source.lowestTime(age) }
        )
        .reduce(earlier, UNBOUNDED);
    return [lowest("settled"), lowest("known")].find(({ partition }) => partition >= 0) ?? null;
  }

  offer(watermarks: Watermarks): void {
    for (const source of this.sources) source.offer(watermarks);
    for (const window of this.windows) window.offer(watermarks, this.windows);
  }

  commitOf(source: SourceTime, offset: number, unprocessed: number): OrderCommit {
    const ahead = source.merge?.aheadOf(offset, unprocessed);
    const windows = this.windows.map(({ key, times }) => [key, times]);
    return {
      time: source.time,
      ahead: ahead?.length ? ahead : undefined,
      windows: this.hasWindows ? Object.fromEntries(windows) : undefined,
    };
  }

  choose(heads: readonly InputHead[]): number {
    this.blocked = null;
    for (let roundMax = Infinity;;) {
      const first = this.earliest(heads, roundMax);
      if (first < 0) break;
      if (this.isComplete(heads, first)) return first;
      roundMax = this.sources[first].round - 1;
    }
    const overdue = heads.findIndex(({ next }, i) =>
      next && this.sources[i].isOverdue(next.offset, this.timeOf(heads, i))
    );
    if (overdue >= 0 && this.sources.every((source, i) => heads[i].next || source.isFetched)) {
      return overdue;
    }
    this.blocked = heads;
    return -1;
  }

  private timeOf(heads: readonly InputHead[], i: number): number {
    const source = this.sources[i];
    return source.isTimeless ? -Infinity : source.orderTimeOf(heads[i].next!, heads[i].timestamp);
  }

  private earliest(heads: readonly InputHead[], roundMax: number): number {
    let first = -1;
    for (const i of this.ranked) {
      if (heads[i].next === undefined || this.sources[i].round > roundMax) continue;
      if (first < 0 || this.timeOf(heads, i) < this.timeOf(heads, first)) first = i;
    }
    return first;
  }

  /** Whether no source without a record can still receive one that precedes the head of `first`. */
  private isComplete(heads: readonly InputHead[], first: number): boolean {
    const { topic, round } = this.sources[first];
    for (let i = 0; i < heads.length; i++) {
      const other = this.sources[i];
      if (heads[i].next !== undefined || other.round > round) continue;
      const age = other.ageOf(topic, heads[first].next!.offset);
      if (other.lowestTime(age) <= this.timeOf(heads, first)) return false;
    }
    return true;
  }

  start(index: number, record: InputRecord, timestamp: number): number {
    const source = this.sources[index];
    const time = source.orderTimeOf(record, timestamp);
    source.time = source.timeAfter(time);
    this.needsCommit = true;
    return time;
  }

  clockOf(node: NodePlan): WindowClock | undefined {
    return this.windows.find(({ plan }) => plan.node === node);
  }

  takeClosing(heads: readonly InputHead[]): Closing & { readonly node: NodePlan } | undefined {
    for (const window of this.windows) {
      const { closing } = window;
      if (
        closing === null || closing.after.some((each) => each.window.closedTime < each.streamTime)
      ) continue;
      const isDue = window.sources.every((source) => {
        const i = this.sources.indexOf(source);
        const age = source.sequence >= closing.sequence ? "settled" : "new";
        return (heads[i].next ? this.timeOf(heads, i) : source.lowestTime(age)) > closing.orderTime;
      });
      if (!isDue || !window.close()) continue;
      this.needsCommit = true;
      return { ...closing, node: window.plan.node };
    }
  }
}

interface PendingClosing extends Closing {
  readonly sequence: number;
  /** The task's operators upstream must first reach these times, or their final results would be late. */
  readonly after: readonly { readonly window: WindowTime; readonly streamTime: number }[];
}

/** The time of one window operator in one task. */
class WindowTime implements WindowClock {
  closing: PendingClosing | null = null;
  readonly isShared: boolean;
  /** The highest timestamp that has reached the operator, and the order time of that record. */
  private streamTime: number;
  private orderTime: number;
  /** The time by which the operator has closed its windows. */
  closedTime: number;
  /** In a cycle, the order time that has arrived from each source which the others do not wait for. */
  private readonly trailing: { readonly topic: string; time: number }[];

  constructor(
    readonly plan: WindowPlan,
    readonly key: string,
    readonly sources: readonly SourceTime[],
    committed: readonly number[] = [NO_STREAM_TIME, NO_STREAM_TIME, NO_STREAM_TIME],
    isPartitioned: boolean,
  ) {
    [this.streamTime, this.orderTime, this.closedTime] = committed;
    this.trailing = sources.filter(({ round }) => sources.some((other) => other.round < round))
      .map(({ topic, time }) => ({ topic, time }));
    this.isShared = isPartitioned || this.trailing.length > 0;
  }

  get times(): number[] {
    return [this.streamTime, this.orderTime, this.closedTime];
  }

  observe(timestamp: number, topic: string | null, orderTime: number): number {
    if (timestamp > this.streamTime) {
      this.streamTime = timestamp;
      this.orderTime = orderTime;
    }
    let time = timestamp;
    for (const source of this.trailing) {
      if (source.topic === topic) source.time = orderTime;
      time = Math.min(time, source.time);
    }
    this.closedTime = Math.max(this.closedTime, time);
    return time;
  }

  /** A later closing does not replace one that is waiting, because a task that is behind would never reach any. */
  offer(watermarks: Watermarks, all: readonly WindowTime[]): void {
    const next = watermarks.closingOf(this.plan);
    if (next === undefined || next.streamTime <= this.closedTime) return;
    if (next.orderTime >= (this.closing?.orderTime ?? Infinity)) return;
    const after = all.filter(({ plan }) => plan.downstream.has(this.plan.node))
      .map((window) => ({ window, streamTime: watermarks.closingOf(window.plan)!.streamTime }));
    this.closing = { ...next, after, sequence: watermarks.observed.sequence };
  }

  /** Removes `closing`, and returns whether it advances the operator. */
  close(): boolean {
    const before = this.closedTime;
    this.closedTime = Math.max(before, this.closing!.streamTime);
    this.closing = null;
    return this.closedTime > before;
  }
}
