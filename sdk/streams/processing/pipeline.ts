/**
 * Overlaps the calls of `mapAsync`, with the results of depth-first execution.
 *
 * Operators are divided into stages that share no state (`assignStages`). Work for a later stage is queued, and passes
 * through every stage in between. Each stage therefore sees its work in depth-first order, although it runs ahead of
 * the next one. Effects run in the last stage, so they are in that order too.
 *
 * A serial `mapAsync` suspends its own stage: the rest of the current step is deferred until the result is there.
 *
 * Timers of all stages fire in one order, which the last stage determines. A tick follows each record through the
 * stages. The first stage that has a timer due pauses until all due timers have fired, so that it is not ahead of them.
 */
import type { Clock } from "../../../lib/async/clock.ts";
import type { Wait } from "../../runtime/progress.ts";
import type { AsyncNode, Forward } from "../model/plan.ts";
import { AsyncCalls, type Call } from "./async_calls.ts";
import type { Cursor } from "./cursor.ts";
import { Fifo } from "./fifo.ts";
import type { Stages } from "./graph.ts";
import { Scheduler, type TimerClock } from "./scheduler.ts";
import type { PeriodicTimer } from "./timers.ts";

/** A stage pauses while the next one has this much work queued, in addition to what its calls need. */
const QUEUED_WORK_MAX = 1_024;

/** A call is queued with its record's tick, and often with an effect or two. */
const WORK_PER_CALL = 4;

interface Work {
  readonly stage: number;
  /** The work must wait for this call. */
  readonly call: Call | null;
  readonly run: () => void;
  readonly operator: string;
  readonly topic: string | null;
  readonly offset: number;
  readonly streamTime: number;
  readonly orderTime: number;
}

interface Tick {
  readonly clock: TimerClock;
  readonly nowMs: number;
  paused: Stage | null;
}

class Stage {
  readonly queue = new Fifo<Work>();
  /** Work that precedes `queue`, last item first. */
  readonly stack: Work[] = [];
  /** The operators whose results the next stage takes. */
  readonly calls: AsyncCalls[] = [];
  queuedWorkMax = QUEUED_WORK_MAX;
  isPaused = false;
  /** The stream times at which a timer of this stage may be due. Timers with the same interval share one. */
  private readonly dueTimes = new Set<number>();
  private earliestDueMs = Infinity;

  constructor(readonly index: number) {}

  get length(): number {
    return this.stack.length + this.queue.length;
  }

  expectTimer(dueMs: number): void {
    this.dueTimes.add(dueMs);
    this.earliestDueMs = Math.min(this.earliestDueMs, dueMs);
  }

  /** Returns whether a timer may be due, and forgets those due times. */
  takeDue(nowMs: number): boolean {
    if (this.earliestDueMs > nowMs) return false;
    this.earliestDueMs = Infinity;
    for (const dueMs of this.dueTimes) {
      if (dueMs <= nowMs) this.dueTimes.delete(dueMs);
      else this.earliestDueMs = Math.min(this.earliestDueMs, dueMs);
    }
    return true;
  }
}

export class Pipeline extends Scheduler {
  override readonly lastStage: number;
  private readonly stages: readonly Stage[];
  private readonly calls: AsyncCalls[] = [];
  private running: Stage;
  /** The rest of the running step, from the call that suspended it. */
  private readonly suspended: Work[] = [];
  private hasWallClockTick = false;

  constructor(
    cursor: Cursor,
    private readonly plan: Stages,
    private readonly clock: Clock,
    private readonly wake: () => void,
  ) {
    super(cursor);
    this.stages = Array.from({ length: plan.count }, (_, index) => new Stage(index));
    this.lastStage = plan.count - 1;
    this.running = this.stages[0];
  }

  override get isIdle(): boolean {
    return this.stages.every((stage) => stage.length === 0);
  }

  override get hasCapacity(): boolean {
    return this.stages[0].length === 0 && this.mayRun(this.stages[0]);
  }

  override get isSuspended(): boolean {
    return this.suspended.length > 0;
  }

  override get nextTimerMs(): number {
    return this.hasWallClockTick ? Infinity : super.nextTimerMs;
  }

  override inStage<T>(stage: number, run: (argument: T) => void): (argument: T) => void {
    return (argument) => {
      if (stage === this.running.index && !this.isSuspended) run(argument);
      else this.defer(this.work(stage, () => run(argument)));
    };
  }

  override mapAsync(node: AsyncNode, output: Forward): Forward {
    const calls = new AsyncCalls(node, this.clock, this.wake);
    const stage = this.stages[this.plan.of.get(node)!];
    const isSerial = this.plan.serial.has(node);
    this.calls.push(calls);
    if (!isSerial) {
      stage.calls.push(calls);
      stage.queuedWorkMax += WORK_PER_CALL * node.concurrency;
    }
    const resultStage = stage.index + (isSerial ? 0 : 1);
    const forwardResult = () => output(calls.take());
    return (message) => this.defer(this.work(resultStage, forwardResult, calls.add(message)));
  }

  /** Later stages have priority, which keeps the queues short. */
  override resume(): boolean {
    for (let index = this.lastStage; index >= 0; index--) {
      const stage = this.stages[index];
      const work = stage.stack.at(-1) ?? stage.queue.peek();
      if (work === undefined || !this.mayRun(stage)) continue;
      if (work.stage === index && work.call?.outcome === null) continue;
      if (stage.stack.pop() === undefined) stage.queue.shift();
      this.running = stage;
      this.cursor.moveTo(work.operator, work.topic, work.offset);
      this.cursor.streamTime = work.streamTime;
      this.cursor.orderTime = work.orderTime;
      if (work.stage === index) work.run();
      else this.defer(work);
      this.endStep();
      return true;
    }
    return false;
  }

  *waits(): Iterable<Wait> {
    const { partition } = this.cursor;
    for (const { stack, queue } of this.stages) {
      const work = stack.at(-1) ?? queue.peek();
      if (work?.call?.outcome !== null) continue;
      const { operator, topic, offset, call: { startMs: sinceMs } } = work;
      const subject = `${operator} in partition ${partition}`;
      const record = topic === null ? "a timer's record" : `offset ${offset} of topic "${topic}"`;
      const cause = `its call for ${record} has not returned, which delays all commits`;
      yield {
        code: "HANDLER_STUCK",
        subject,
        topic: topic ?? undefined,
        partition,
        cause,
        sinceMs,
      };
    }
  }

  override endStep(): void {
    while (this.isSuspended) this.running.stack.push(this.suspended.pop()!);
    this.running = this.stages[0];
  }

  override close(): void {
    for (const calls of this.calls) calls.close();
  }

  override punctuate(clock: TimerClock, nowMs: number): void {
    const tick: Tick = { clock, nowMs, paused: null };
    if (clock === "streamTime") return this.sendTick(tick, 0);
    // The first stage may be in the middle of a record, and under load it may never have capacity.
    this.hasWallClockTick = true;
    this.stages[0].queue.push(this.work(0, () => this.sendTick(tick, 0)));
  }

  protected override addTimer(clock: TimerClock, timer: PeriodicTimer): void {
    if (clock === "streamTime") this.stages[timer.stage].expectTimer(timer.dueMs);
    this.inStage<void>(this.lastStage, () => super.addTimer(clock, timer))();
  }

  private mayRun(stage: Stage): boolean {
    if (stage.index === this.lastStage) return true;
    return !stage.isPaused && this.stages[stage.index + 1].length < stage.queuedWorkMax &&
      !stage.calls.some((calls) => calls.isFull);
  }

  private work(stage: number, run: () => void, call: Call | null = null): Work {
    const { operator, topic, offset, streamTime, orderTime } = this.cursor;
    return { stage, call, run, operator, topic, offset, streamTime, orderTime };
  }

  private defer(work: Work): void {
    const { index } = this.running;
    if (work.stage === index || this.isSuspended) this.suspended.push(work);
    else this.stages[index + 1].queue.push(work);
  }

  private sendTick(tick: Tick, index: number): void {
    this.inStage<void>(index, () => this.receiveTick(tick, this.stages[index]))();
  }

  private receiveTick(tick: Tick, stage: Stage): void {
    const isDue = tick.clock === "wallClock" || stage.takeDue(tick.nowMs);
    if (stage.index === this.lastStage) return this.fireNext(tick);
    if (isDue) tick.paused ??= stage;
    if (tick.paused === stage) stage.isPaused = true;
    this.sendTick(tick, stage.index + 1);
  }

  /** Sends one due timer, followed by the tick, from the paused stage through the empty stages after it. */
  private fireNext(tick: Tick): void {
    const first = tick.paused ?? this.running;
    first.isPaused = false;
    const timer = this.timers[tick.clock].takeDue(tick.nowMs);
    if (timer === undefined) {
      if (tick.clock === "wallClock") this.hasWallClockTick = false;
      return;
    }
    first.stack.push(
      this.work(first.index, () => this.receiveTick(tick, first)),
      this.work(timer.stage, () => this.fire(tick.clock, timer, tick.nowMs)),
    );
  }
}
