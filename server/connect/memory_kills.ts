/**
 * Decides when a task whose worker keeps running out of memory has failed. Tasks share a worker, so each
 * kill splits its tasks between two workers, until the task that needs the memory is alone.
 */
import { restartCommand, TaskProblemError } from "../../connect/data/task_problem.ts";

const KILLS_MAX = 3;
const WINDOW_MS = 60 * 60_000;

/** A task with this problem stays failed in its generation, whichever node owns it. */
export const OVER_BUDGET = "memory_budget_exceeded";

/** The end of a worker that used too much memory. */
export interface MemoryExit {
  /** A clause that starts with "it". */
  readonly cause: string;
  /** The node's memory budget, or the worker's own limits for its heap and resident size. */
  readonly limit: "node" | "worker";
  /** The number of tasks that it ran. */
  readonly tasks: number;
}

const LIMITS = {
  node: "the memory limit of the container or systemd unit",
  worker: "takhin.connect.worker.memory.bytes",
};

/** Returns the Unix times, in milliseconds, of the kills that still count. */
export function recentKills(killsMs: readonly number[], nowMs: number): number[] {
  return killsMs.filter((killMs) => nowMs - killMs < WINDOW_MS);
}

/** Tasks of a connector share a worker only if this is equal. */
export function workerGroup(task: number, kills: number): string {
  return `${task % 2 ** kills}/${kills}`;
}

/** `tasks` is the number of tasks that the worker ran at the last kill. */
export function hasFailed(kills: number, tasks: number): boolean {
  return kills >= KILLS_MAX && tasks === 1;
}

export function overBudgetError(
  connector: string,
  kills: number,
  { cause, limit }: MemoryExit,
): TaskProblemError {
  return new TaskProblemError({
    code: OVER_BUDGET,
    table: null,
    cause: `The task's worker process was killed ${kills} times within an hour. ` +
      `The last time, ${cause}.`,
    remedy: `Fix the connector's memory use, or raise ${LIMITS[limit]}. ` +
      `Then run ${restartCommand(connector)}.`,
  });
}
