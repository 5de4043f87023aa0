/** A task runs the operators of one sub-topology for one partition. It does no I/O. */
import type { Wait } from "../../runtime/progress.ts";
import type { DroppedRecord } from "../api.d.ts";
import type { ProcessingError } from "../model/errors.ts";
import type { SourcePlan } from "../model/plan.ts";
import type { InputRecord, OutputRecord, Task, TaskHost } from "../model/task.ts";
import { Cursor } from "./cursor.ts";
import { deadLetter } from "./dead_letter.ts";
import { assignStages, isAsync, nodesOf } from "./graph.ts";
import { type Defect, Inputs, SourceQueue } from "./inputs.ts";
import { type Environment, Operators } from "./operators.ts";
import { Pipeline } from "./pipeline.ts";
import { copyOf } from "./records.ts";
import { Scheduler } from "./scheduler.ts";
import { Stopwatch } from "./stopwatch.ts";

/** Throws `ProcessingError` if the setup function of a processor fails. */
export function createTask(host: TaskHost): Task {
  return new StreamTask(host);
}

class StreamTask implements Task {
  streamTime: number;
  private readonly cursor: Cursor;
  private readonly stopwatch: Stopwatch;
  private readonly scheduler: Scheduler;
  private readonly environment: Environment;
  private readonly operators: Operators;
  private readonly inputs: Inputs;
  /** Resumes `flush`. */
  private onWake: (() => void) | undefined;
  private isClosed = false;
  /** The error that names a defective record, which needs no further wrapping. */
  private rejection: ProcessingError | undefined;

  constructor(private readonly host: TaskHost) {
    const nodes = nodesOf(host.sources);
    const stages = assignStages(nodes);
    const wake = () => this.wake();
    const cursor = this.cursor = new Cursor(host.partition, host.streamTime);
    const stopwatch = this.stopwatch = new Stopwatch(host.clock, host.onSlow.bind(host));
    const scheduler = this.scheduler = nodes.some(isAsync)
      ? new Pipeline(cursor, stages, host.clock, wake)
      : new Scheduler(cursor);
    const effects = effectsOf(host, scheduler, cursor);
    this.streamTime = host.streamTime;
    this.environment = { host, cursor, stopwatch, scheduler, stages, ...effects };
    this.operators = new Operators(this.environment);
    const queues = host.sources.map((source, index) =>
      new SourceQueue(index, source, host.codecs(source), this.operators.forwardTo(source.edges))
    );
    this.inputs = new Inputs(queues, host, cursor, wake);
    this.attempt(0, () => {
      this.operators.create(nodes);
      while (scheduler.resume());
    });
  }

  enqueue(topic: string, records: readonly InputRecord[]): void {
    this.inputs.enqueue(topic, records);
  }

  queued(topic: string): number {
    return this.inputs.queueOf(topic).records.length;
  }

  nextOffset(topic: string): number | undefined {
    return this.inputs.queueOf(topic).records.peek()?.offset;
  }

  get isWaiting(): boolean {
    return this.inputs.loading !== null || !this.scheduler.isIdle;
  }

  waits(): Wait[] {
    const calls = this.scheduler instanceof Pipeline ? this.scheduler.waits() : [];
    return [...calls].concat(this.inputs.loading ?? []);
  }

  get nextTimerMs(): number {
    return this.scheduler.nextTimerMs;
  }

  get nextTimestamp(): number {
    return this.inputs.nextTimestamp;
  }

  process(budgetMs: number, timestampMax = Infinity): number {
    const { scheduler, stopwatch, cursor, inputs, host } = this;
    inputs.forgetLag();
    return this.attempt(budgetMs, () => {
      let started = 0;
      do {
        if (!scheduler.resume()) {
          // The host needs the next timestamp also if the task has no capacity, to let other tasks continue.
          inputs.decodeHeads();
          if (started === 0 && scheduler.hasCapacity && this.closeWindows()) continue;
          const queue = scheduler.hasCapacity && !host.isFull() ? inputs.take(timestampMax) : null;
          if (queue === null) return started;
          this.start(queue);
          started++;
        }
        stopwatch.endStep(cursor.operator);
      } while (!stopwatch.isOverBudget);
      // Deferred work may be ready, and no call would announce it.
      if (!scheduler.isIdle) queueMicrotask(() => this.wake());
      return started;
    });
  }

  punctuate(): void {
    const nowMs = this.host.clock.now();
    if (this.nextTimerMs > nowMs) return;
    this.attempt(0, () => {
      this.cursor.streamTime = this.streamTime;
      this.scheduler.punctuate("wallClock", nowMs);
      this.scheduler.endStep();
      this.stopwatch.endStep(this.cursor.operator);
      this.resumeAll();
    });
  }

  async flush(): Promise<void> {
    for (;;) {
      if (this.isClosed) throw this.cursor.failure(new Error("The task was closed"));
      this.attempt(0, () => this.resumeAll());
      if (this.scheduler.isIdle) break;
      await new Promise<void>((resolve) => this.onWake = resolve);
    }
    this.attempt(0, () => this.operators.flush());
  }

  advanceStreamTime(streamTime: number, sources: readonly SourcePlan[] = this.host.sources): void {
    this.attempt(0, () => {
      this.cursor.streamTime = this.streamTime = Math.max(this.streamTime, streamTime);
      this.operators.advanceStreamTime(nodesOf(sources), streamTime);
      this.scheduler.punctuate("streamTime", this.streamTime);
      this.scheduler.endStep();
    });
  }

  close(): void {
    this.isClosed = true;
    this.scheduler.close();
    this.onWake?.();
  }

  private wake(): void {
    if (this.isClosed) return;
    this.onWake?.();
    this.onWake = undefined;
    this.host.wake();
  }

  private attempt<T>(budgetMs: number, work: () => T): T {
    this.stopwatch.start(budgetMs);
    try {
      return work();
    } catch (error) {
      throw this.rejection ?? this.cursor.failure(error);
    }
  }

  private resumeAll(): void {
    while (this.scheduler.resume()) this.stopwatch.endStep(this.cursor.operator);
  }

  /** Advances one operator to the time that it has in another task. Returns whether any was due. */
  private closeWindows(): boolean {
    const { heads } = this.inputs;
    const closing = heads && this.host.order?.takeClosing(heads);
    if (!closing) return false;
    this.cursor.streamTime = this.streamTime;
    this.cursor.orderTime = closing.orderTime;
    this.operators.advanceStreamTime([closing.node], closing.streamTime);
    this.scheduler.endStep();
    return true;
  }

  private start(queue: SourceQueue): void {
    const { cursor, scheduler } = this;
    const { message } = queue;
    cursor.moveTo(queue.name, queue.plan.topic, queue.head!.offset);
    if (message !== null && message.timestamp > this.streamTime) {
      this.streamTime = message.timestamp;
    }
    cursor.streamTime = this.streamTime;
    if (message === null) {
      this.reject(queue, queue.defect!);
    } else {
      cursor.orderTime = this.host.order?.start(queue.index, queue.head!, message.timestamp) ?? 0;
      queue.forward(message);
      scheduler.punctuate("streamTime", this.streamTime);
    }
    scheduler.endStep();
  }

  private reject(queue: SourceQueue, { reason, error }: Defect): void {
    const { cursor, host: { deadLetters, clock }, environment: { emit, drop } } = this;
    // The application wrote this record itself, so skipping it would hide a bug and lose valid data.
    const isInternal = queue.plan.kind === "repartition";
    if (isInternal || deadLetters === undefined) {
      const advice = isInternal
        ? "The codecs of a repartition topic must decode everything that they encode."
        : `To skip records that ${
          reason === "undecodable" ? "cannot be decoded" : "have an invalid timestamp"
        }, set the deadLetters option.`;
      throw this.rejection = cursor.failure(error, advice);
    }
    const source = cursor.source!;
    emit(deadLetter(deadLetters, queue.head!, source, error, clock.now()));
    drop({ reason, operator: queue.name, source, error });
  }
}

function effectsOf(
  host: TaskHost,
  scheduler: Scheduler,
  cursor: Cursor,
): Pick<Environment, "emit" | "drop"> {
  const { lastStage } = scheduler;
  const emit = scheduler.inStage(
    lastStage,
    (record: OutputRecord) => host.emit(record, cursor.orderTime),
  );
  const drop = scheduler.inStage(lastStage, (record: DroppedRecord) => host.onDropped(record));
  if (!(scheduler instanceof Pipeline)) return { emit, drop };
  // A codec may reuse its buffer before a deferred record is emitted.
  return {
    emit: (record) => emit({ ...record, value: copyOf(record.value) }),
    drop,
  };
}
