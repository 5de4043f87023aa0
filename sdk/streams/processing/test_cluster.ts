/**
 * What the test driver has in place of a cluster and its instances. As in Kafka's `TopologyTestDriver`, one task runs
 * all sub-topologies, and a record written to a topic that the topology reads is enqueued after the current record.
 */
import type { Clock } from "../../../lib/async/clock.ts";
import type { DroppedRecord, DropReason, Metrics } from "../api.d.ts";
import { TopologyError } from "../model/errors.ts";
import type { SourcePlan, StorePlan, SubtopologyPlan, TopologyPlan } from "../model/plan.ts";
import type { TaskState } from "../model/stores.ts";
import type { OutputRecord, Task } from "../model/task.ts";
import { memoryTaskState } from "../state/memory_storage.ts";
import { upstreamFirst } from "./graph.ts";
import type { ProcessingSettings } from "./options.ts";
import { copyOf, invalidTimestamp, isTimestamp } from "./records.ts";
import { createTask } from "./task.ts";

/** A cycle could otherwise run forever. Repartition topics are exempt, because they cannot form one by themselves. */
const REREAD_RECORDS_MAX = 100_000;

/** The limit of `setTimeout`. */
const DELAY_MS_MAX = 2 ** 31 - 1;

/** Everything that a failed transaction rolls back, apart from the stores. */
interface Progress {
  wallClock: number;
  streamTime: number;
  processed: number;
  readonly dropped: Record<DropReason, number>;
  readonly offsets: Map<string, number>;
}

interface Tasks {
  readonly main: Task;
  readonly globals: readonly { readonly topic: string; readonly task: Task }[];
}

export class DriverCluster {
  /** Store names are unique in a topology, so one state holds them all. */
  readonly state: TaskState;
  private readonly sources: readonly SourcePlan[];
  private readonly clock: Clock = {
    now: () => this.progress.wallClock,
    monotonic: () => 0,
    // The calls of `mapAsync` take real time. Their timeout keeps the process alive, so that it is reported.
    schedule(delayMs, run) {
      const id = setTimeout(run, Math.min(delayMs, DELAY_MS_MAX));
      return { cancel: () => clearTimeout(id) };
    },
  };
  private committed: Progress;
  private progress: Progress;
  /** Null after a failure. */
  private tasks: Tasks | null = null;
  /** The output of the open transaction, and how much of it has been enqueued again if the topology reads it. */
  private output: OutputRecord[] = [];
  private routed = 0;
  private reread = 0;
  private onWake: (() => void) | undefined;

  constructor(
    private readonly plan: TopologyPlan,
    private readonly settings: ProcessingSettings,
    wallClock: number,
  ) {
    const { subtopologies, globalTables } = plan;
    this.sources = subtopologies.flatMap(({ sources }) => sources);
    this.state = memoryTaskState([
      ...subtopologies.flatMap(({ stores }) => stores),
      ...globalTables.map(({ store }) => store),
    ]);
    const dropped = { late: 0, undecodable: 0, invalidTimestamp: 0, nullKey: 0, nullValue: 0 };
    this.committed = { wallClock, streamTime: -1, processed: 0, dropped, offsets: new Map() };
    this.progress = copyProgress(this.committed);
    this.startTasks();
    this.state.commit(new Map());
  }

  get metrics(): Metrics {
    return { processed: this.committed.processed, dropped: { ...this.committed.dropped } };
  }

  get wallClock(): number {
    return this.progress.wallClock;
  }

  /** Runs `work` and returns its output. If it fails, nothing takes effect, and the tasks restart as in production. */
  async transact(work: () => Promise<void>): Promise<OutputRecord[]> {
    this.output = [];
    this.routed = this.reread = 0;
    try {
      const { main } = this.tasks ?? this.startTasks();
      await work();
      this.progress.streamTime = main.streamTime;
      this.state.commit(new Map());
      this.committed = copyProgress(this.progress);
      return this.output;
    } catch (error) {
      this.tasks?.main.close();
      for (const { task } of this.tasks?.globals ?? []) task.close();
      this.tasks = null;
      this.state.rollback();
      this.progress = copyProgress(this.committed);
      throw error;
    }
  }

  async send(record: OutputRecord): Promise<void> {
    this.enqueue(record);
    await this.completeWork();
    await this.updateGlobalTables(record);
    await this.completeWork();
  }

  async advanceWallClock(ms: number): Promise<void> {
    this.progress.wallClock = advanced(this.progress.wallClock, ms);
    this.tasks!.main.punctuate();
    await this.completeWork();
  }

  /** A sub-topology receives the final results of those upstream before its own windows close. */
  async advanceStreamTime(ms: number): Promise<void> {
    const { main } = this.tasks!;
    const streamTime = advanced(Math.max(0, main.streamTime), ms);
    const { subtopologies } = this.plan;
    const writersOf = ({ sources }: SubtopologyPlan) =>
      subtopologies.filter(({ sinks }) =>
        sinks.some((sink) => sources.some(({ topic }) => topic === sink.topic))
      );
    for (const { sources } of upstreamFirst(subtopologies, writersOf)) {
      main.advanceStreamTime(streamTime, sources);
      await this.completeWork();
    }
  }

  private startTasks(): Tasks {
    const globals = this.plan.globalTables.map(({ source }) => ({
      topic: source.topic,
      task: this.startTask([source], -1),
    }));
    return this.tasks = { main: this.startTask(this.sources, this.progress.streamTime), globals };
  }

  private startTask(sources: readonly SourcePlan[], streamTime: number): Task {
    const { state, clock, settings: { deadLetters, futureMsMax } } = this;
    return createTask({
      partition: 0,
      sources,
      streamTime,
      state,
      clock,
      deadLetters,
      futureMsMax,
      codecs: (use) => use,
      global: ({ name }: StorePlan) => state.keyValue(name),
      emit: (record) => this.output.push({ ...record, value: copyOf(record.value) }),
      hasLag: () => false,
      isFull: () => false,
      onDropped: (record: DroppedRecord) => {
        this.progress.dropped[record.reason]++;
        this.settings.onDropped?.(record);
      },
      // The monotonic clock never advances, so no operator is slow.
      onSlow() {},
      wake: () => this.onWake?.(),
    });
  }

  private async completeWork(): Promise<void> {
    const { main } = this.tasks!;
    do {
      await main.flush();
      while (this.routed < this.output.length) {
        const record = this.output[this.routed++];
        this.enqueue(record);
        await this.updateGlobalTables(record);
      }
    } while (await this.startRecord(main));
  }

  /** Returns false if the task has no record left. */
  private async startRecord(task: Task): Promise<boolean> {
    while (task.process(0) === 0) {
      if (!task.isWaiting) return false;
      await new Promise<void>((resolve) => this.onWake = resolve);
    }
    this.progress.processed++;
    return true;
  }

  private enqueue(record: OutputRecord): void {
    const source = this.sources.find(({ topic }) => topic === record.topic);
    if (source === undefined) return;
    if (source.kind !== "repartition" && ++this.reread > REREAD_RECORDS_MAX) {
      throw new TopologyError(
        `One call of the test driver wrote more than ${REREAD_RECORDS_MAX} records to topics ` +
          `that the topology reads, the last one to "${record.topic}": if they form a cycle, ` +
          "add a filter that ends it",
      );
    }
    this.append(this.tasks!.main, record);
  }

  private async updateGlobalTables(record: OutputRecord): Promise<void> {
    for (const { topic, task } of this.tasks!.globals) {
      if (topic !== record.topic) continue;
      this.append(task, record);
      await this.startRecord(task);
      await task.flush();
    }
  }

  private append(task: Task, { topic, timestamp, key, value, headers }: OutputRecord): void {
    const { offsets } = this.progress;
    const offset = offsets.get(topic) ?? 0;
    offsets.set(topic, offset + 1);
    task.enqueue(topic, [{ offset, timestamp, key: copyOf(key), value: copyOf(value), headers }]);
  }
}

function advanced(time: number, ms: number): number {
  if (isTimestamp(time + ms)) return time + ms;
  throw invalidTimestamp(time + ms);
}

function copyProgress(progress: Progress): Progress {
  return { ...progress, dropped: { ...progress.dropped }, offsets: new Map(progress.offsets) };
}
