/** A reason why a connector's copy differs from its source, as the status and the health report show it. */
import { shellWord } from "../../lib/text/printable.ts";
import { DataError, FatalError } from "./errors.ts";

export { restartCommand } from "./restore.ts";

/** It never contains row values. */
export interface TaskProblem {
  /** A stable identifier in snake case, such as `records_skipped`. */
  readonly code: string;
  /** `schema.table`, or null if the problem is not about one table. */
  readonly table: string | null;
  readonly cause: string;
  /** Has the exact SQL statements or commands in backticks, in the order in which to run them. */
  readonly remedy: string;
  /** Set if an operator can dismiss the problem. It has a new one if it recurs after that. */
  readonly id?: string;
}

export interface StoredProblem extends TaskProblem {
  /** The source's position of the last skipped change. */
  readonly position?: number;
  /** Set if records of this topic were deleted before a sink read them. */
  readonly topic?: string;
}

/** Returns the problems of a task as the APIs show them, starting with the one that stops or blocks it. */
export function listProblems(task: {
  readonly problems?: readonly StoredProblem[];
  readonly failureProblem?: TaskProblem;
  readonly progress?: { readonly blocker?: TaskProblem };
}): TaskProblem[] {
  const { problems = [], failureProblem, progress } = task;
  return [failureProblem, progress?.blocker, ...problems].filter((each) => each !== undefined)
    .map(({ code, table, cause, remedy }) => ({ code, table, cause, remedy }));
}

/** Fails a task for a change event that is a bad record. Unlike the problem, the message may quote the record. */
export class RejectedChangeError extends DataError {
  constructor(message: string, readonly problem: TaskProblem, options?: ErrorOptions) {
    super(message, options);
  }
}

const sentence = (text: string): string => text.endsWith(".") ? text : `${text}.`;

export function describeProblem({ table, cause, remedy }: TaskProblem): string {
  return `${table === null ? "" : `Table ${table}: `}${sentence(cause)} ${sentence(remedy)}`;
}

/** Stops the task whatever `errors.tolerance` is, and adds the problem to its status. */
export class TaskProblemError extends FatalError {
  override name = "TaskProblemError";

  constructor(readonly problem: TaskProblem, options?: ErrorOptions) {
    super(describeProblem(problem), options);
  }
}

/** Returns the command, in backticks, that dismisses the problems of a table, or those without one. */
export function dismissCommand(connector: string, table: string | null): string {
  const option = table === null ? "" : ` --table ${shellWord(table)}`;
  return `\`takhin connector dismiss ${shellWord(connector)}${option}\``;
}

/** Returns the command, in backticks, that requests a snapshot of the tables. */
export function snapshotCommand(connector: string, tables: readonly string[]): string {
  const options = tables.map((table) => ` --table ${shellWord(table)}`).join("");
  return `\`takhin connector snapshot ${shellWord(connector)}${options}\``;
}
