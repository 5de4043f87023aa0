/** An instance's only loop that changes tasks: it processes, commits and rebalances, one at a time. */
import { portableClock } from "../../runtime/clock.ts";
import type { Assignment, Membership } from "../cluster/membership.ts";
import type { OrderPlan } from "../time/order_plan.ts";
import { messageOf } from "../../runtime/thrown.ts";
import { CommitSchedule } from "./commit_schedule.ts";
import type { Committer } from "./committer.ts";
import type { Context } from "./context.ts";
import { hasErrorName, isEviction, isRecoverable } from "./failures.ts";
import type { GlobalTable } from "./global_table.ts";
import type { RunningTask } from "./running_task.ts";
import type { TaskScheduler } from "./scheduler.ts";
import type { Tasks } from "./tasks.ts";
import { abortable, delay, type WorkSignal, yieldToIo } from "./waiting.ts";
import type { Writer } from "./writers.ts";

/** The backoff after consecutive failed commits starts at 0, and grows by this step up to the maximum. */
const BACKOFF_STEP_MS = 100;
const BACKOFF_MS_MAX = 2_000;

/** Timers follow the wall clock, which can jump during a wait. */
const WAIT_MS_MAX = 1_000;

export interface MainLoopParts {
  readonly context: Context;
  readonly membership: Membership;
  readonly globals: readonly GlobalTable[];
  readonly tasks: Tasks;
  readonly order: OrderPlan;
  readonly scheduler: TaskScheduler;
  readonly writer: Writer;
  readonly committer: Committer;
  readonly work: WorkSignal;
  /** Ends the loop, and every wait that protects no uncommitted work. */
  readonly stopping: AbortSignal;
  /** Ends a commit too. */
  readonly aborted: AbortSignal;
  /** Called once the first tasks are running. */
  readonly onStarted: () => void;
}

export class MainLoop {
  /** Null before the first rebalance, and after an eviction. */
  assignment: Assignment | null = null;
  private hasJoined = false;
  private isJoining = false;
  /** Set from a failure until the tasks run again. */
  private isRecovering = false;
  private consecutiveFailures = 0;
  private readonly schedule: CommitSchedule;
  private hasStarted = false;
  /** The sum of the global tables' reloads at the last commit. */
  private globalReloads = 0;

  constructor(private readonly parts: MainLoopParts) {
    this.schedule = new CommitSchedule(parts.context.settings.commitIntervalMs);
  }

  get state(): "recovering" | "rebalancing" | "restoring" | "running" {
    const { membership, tasks } = this.parts;
    if (this.isRecovering) return "recovering";
    if (this.isJoining || membership.mustRejoin || !this.assignment?.isFinal) return "rebalancing";
    return tasks.areRunning && this.areGlobalsLoaded ? "running" : "restoring";
  }

  private get areGlobalsLoaded(): boolean {
    return this.parts.globals.every(({ isLoaded }) => isLoaded);
  }

  /** Resolves after `stopping` and a last commit. Rejects with a permanent error. */
  async run(): Promise<void> {
    const { stopping, aborted, membership } = this.parts;
    try {
      while (!stopping.aborted) await this.step().catch((error) => this.recover(error));
    } catch (error) {
      if (error !== stopping.reason) return this.failToStop(error);
    }
    if (aborted.aborted || membership.isLost) return;
    await this.commit().catch((error) => this.failToStop(error));
  }

  private failToStop(error: unknown): void {
    const { aborted, context } = this.parts;
    if (!isRecoverable(error) && error !== aborted.reason) throw error;
    context.reporter.warn(
      "stop",
      () =>
        `failed to commit before stopping, so the records since the last commit will be processed again: ${
          messageOf(error)
        }`,
    );
  }

  private async step(): Promise<void> {
    const { context, membership, tasks, writer, work, stopping } = this.parts;
    if (membership.isLost && this.assignment !== null) {
      context.reporter.evicted();
      this.assignment = null;
      tasks.discardWork({ isLost: true });
    }
    // A new producer also ends the previous transaction, which the restore would otherwise wait for.
    if (!writer.isConnected) {
      return await context.reporter.retrying(
        "Creating the producer",
        stopping,
        () => writer.connect(),
      );
    }
    // The other instances keep their tasks until this one is able to run them.
    if (!this.areGlobalsLoaded && !this.hasJoined) return await work.wait();
    if (membership.mustRejoin) return await this.rebalance();
    if (!this.areGlobalsLoaded) {
      await this.commit();
      return await work.wait();
    }
    tasks.resume();
    if (tasks.areRunning) this.isRecovering = false;
    if (tasks.running.some((task) => task.hasUncommittedStart)) return await this.commit();
    if (!this.hasStarted && tasks.areRunning && this.assignment!.isFinal) {
      this.hasStarted = true;
      this.parts.onStarted();
    }
    const outOfRange = tasks.running.find((task) => task.outOfRange !== undefined);
    await (outOfRange === undefined ? this.process() : this.resolveOutOfRange(outOfRange));
  }

  private async process(): Promise<void> {
    const { tasks: { running }, scheduler, work } = this.parts;
    const result = scheduler.runSlice(this.parts.tasks);
    const needsCommit = running.some((task) => task.needsCommit);
    const dueMs = this.schedule.dueMs(result === "busy" || running.some((task) => task.isWaiting));
    const untilCommitMs = needsCommit ? dueMs - portableClock.monotonic() : Infinity;
    if (result === "full" || untilCommitMs <= 0) {
      // After a long callback, a heartbeat may be overdue.
      if (result !== "idle") await yieldToIo();
      return await this.commit();
    }
    if (result === "busy") return await yieldToIo();
    const timerMs = running.reduce((min, task) => Math.min(min, task.nextTimerMs), Infinity);
    const untilTimerMs = timerMs === Infinity
      ? Infinity
      : Math.min(timerMs - portableClock.now(), WAIT_MS_MAX);
    await work.wait(Math.min(untilCommitMs, untilTimerMs));
  }

  private async commit(): Promise<void> {
    const { committer, tasks, aborted } = this.parts;
    if (this.assignment === null) return;
    await this.flush();
    const { commits } = committer;
    const startMs = portableClock.monotonic();
    await committer.commit(tasks.running, this.assignment.group, aborted);
    if (committer.commits > commits) this.consecutiveFailures = 0;
    this.schedule.committed(startMs, portableClock.monotonic());
  }

  private async flush(): Promise<void> {
    const { tasks, globals, aborted } = this.parts;
    const active = tasks.running.filter((task) => task.needsCommit || task.isWaiting);
    await abortable(aborted, Promise.all(active.map((task) => task.flush())));
    // The results of `mapAsync` may have been joined with a global table while it was incomplete.
    const reloads = globals.reduce((sum, { reloads }) => sum + reloads, 0);
    if (reloads > this.globalReloads) tasks.discardWork({ isLost: false });
    this.globalReloads = reloads;
  }

  private async rebalance(): Promise<void> {
    const { context, membership, tasks, stopping } = this.parts;
    await this.commit();
    this.isJoining = true;
    try {
      this.assignment = await abortable(stopping, membership.join());
      this.hasJoined = true;
      this.parts.order.isActive = this.assignment.isOrdered;
      await tasks.assign(this.assignment, stopping);
    } finally {
      this.isJoining = false;
    }
    const { tasks: ids, group } = this.assignment;
    const listed = [...ids].join(", ") || "none";
    context.reporter.info(`joined generation ${group.member.epoch} with these tasks: ${listed}`);
  }

  private async resolveOutOfRange(task: RunningTask): Promise<void> {
    const { context: { reporter }, tasks, stopping } = this.parts;
    await reporter.retrying(
      "Fetching the committed offsets",
      stopping,
      () => tasks.requireNoGap(task),
    );
    tasks.discardWork({ isLost: false });
    await delay(stopping, BACKOFF_STEP_MS);
  }

  /** Whatever the outcome of a failed commit was, the tasks continue from what Kafka has. */
  private async recover(error: unknown): Promise<void> {
    const { context: { reporter }, membership, tasks, stopping } = this.parts;
    if (!isRecoverable(error) || stopping.aborted) throw error;
    this.isRecovering = true;
    tasks.discardWork({ isLost: false });
    if (isEviction(error)) membership.markLost();
    else reporter.warn("commit", () => `failed to commit; retrying: ${messageOf(error)}`);
    if (hasErrorName(error, "REBALANCE_IN_PROGRESS")) membership.requestRejoin();
    await delay(stopping, Math.min(this.consecutiveFailures++ * BACKOFF_STEP_MS, BACKOFF_MS_MAX));
  }
}
