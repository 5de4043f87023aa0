/** The state of a task on its node, from which its status record and its report are built. */
import {
  listProblems,
  type StoredProblem,
  type TaskProblem,
} from "../../connect/data/task_problem.ts";
import type { TaskState, TaskStatus } from "../../connect/store/status_records.ts";
import { newCounters, type TaskCounters } from "../../connect/tasks/counters.ts";
import type { FailureKind, TaskFailure } from "../../connect/tasks/failure.ts";
import type { TaskSample } from "../../connect/worker/protocol.ts";
import type { TaskReport } from "../../services/host.ts";
import { OVER_BUDGET } from "./memory_kills.ts";

const ERROR_LENGTH_MAX = 500;

function addCounters(earlier: TaskCounters, later: TaskCounters): TaskCounters {
  const { lastCommitMs, lastErrorMs, lagRecords, ...totals } = later;
  for (const name of Object.keys(totals) as (keyof typeof totals)[]) totals[name] += earlier[name];
  return {
    ...totals,
    lagRecords,
    lastCommitMs: lastCommitMs ?? earlier.lastCommitMs,
    lastErrorMs: lastErrorMs ?? earlier.lastErrorMs,
  };
}

export class LocalTaskState {
  /** The reason why the task is not running. */
  trace: string | undefined;
  restarts = 0;
  /** Unix time in milliseconds. */
  retryAtMs: number | undefined;
  private lastError: string | null = null;
  failureKind: FailureKind | undefined;
  /** Undefined until those of the previous status have been read. */
  problems: readonly StoredProblem[] | undefined;
  failureProblem: TaskProblem | undefined;
  memoryKillsMs: readonly number[] | undefined;
  inheritedFailure: TaskProblem | undefined;
  private endedRuns = newCounters();
  private sample: TaskSample | null = null;

  constructor(public state: TaskState) {}

  enter(state: TaskState, trace?: string): void {
    this.state = state;
    this.trace = trace;
    this.failureProblem = undefined;
    this.retryAtMs = undefined;
    if (trace !== undefined) this.lastError = trace.split("\n", 1)[0].slice(0, ERROR_LENGTH_MAX);
  }

  /** Takes over from the last status of this generation. Another node must not repeat a memory failure. */
  inherit(status: TaskStatus | null): void {
    this.memoryKillsMs = status?.memoryKillsMs;
    if (status?.failureProblem?.code !== OVER_BUDGET) return;
    this.enter("FAILED", status.trace);
    this.failureKind = status.failureKind;
    this.failureProblem = this.inheritedFailure = status.failureProblem;
  }

  /** `retryAtMs` is null if the task stays failed. */
  fail({ kind, trace, problem }: TaskFailure, retryAtMs: number | null): void {
    this.failureKind = kind;
    this.enter(retryAtMs === null ? "FAILED" : "RESTARTING", trace);
    this.failureProblem = problem;
    this.retryAtMs = retryAtMs ?? undefined;
  }

  onSample(sample: TaskSample): void {
    this.sample = sample;
  }

  /** As of the current run's last sample. */
  get hasRunCommitted(): boolean {
    return (this.sample?.counters.commits ?? 0) > 0;
  }

  /** Lag and progress are unknown while the task does not run. */
  onRunEnded(): void {
    this.endedRuns = this.counters;
    this.sample = null;
  }

  /** The part of the progress that changes rarely enough for the status record. */
  get progress(): TaskSample["progress"] {
    const { activity, blocker } = this.sample?.progress ?? {};
    return { activity, blocker };
  }

  private get counters(): TaskCounters {
    return addCounters(this.endedRuns, this.sample?.counters ?? newCounters());
  }

  report(): Omit<TaskReport, "connector" | "task" | "nodeId"> {
    const { state, counters, restarts, lastError, failureKind, sample } = this;
    const lag = counters.lagRecords;
    const progress = sample?.progress ?? {};
    const nextAttemptMs = this.retryAtMs ?? null;
    const errors = { lastError, failureKind, problems: listProblems(this) };
    return { state, counters, lag, progress, restarts, nextAttemptMs, ...errors };
  }
}
