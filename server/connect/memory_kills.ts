/**
 * Decides when a task whose worker exceeds the node's memory budget has failed. Tasks share a worker, so each
 * kill splits its tasks between two workers, until the task that needs the memory is alone.
 */
import { restartCommand, TaskProblemError } from "../../connect/data/task_problem.ts";

const KILLS_MAX = 3;
const WINDOW_MS = 60 * 60_000;

/** A task with this problem stays failed in its generation, whichever node owns it. */
export const OVER_BUDGET = "memory_budget_exceeded";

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

export function overBudgetError(connector: string, kills: number, cause: string): TaskProblemError {
  return new TaskProblemError({
    code: OVER_BUDGET,
    table: null,
    cause: `The task's worker process was killed ${kills} times within an hour. ` +
      `The last time, ${cause}.`,
    remedy: "Fix the connector's memory use, or raise the memory limit of the container or " +
      `systemd unit. Then run ${restartCommand(connector)}.`,
  });
}
