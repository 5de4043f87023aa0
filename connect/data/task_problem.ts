/** A reason why a connector's copy differs from its source, as the status and the health report show it. */
import { FatalError } from "./errors.ts";

/** It never contains row values. */
export interface TaskProblem {
  /** A stable identifier in snake case, such as `records_skipped`. */
  readonly code: string;
  /** `schema.table`, or null if the problem is not about one table. */
  readonly table: string | null;
  readonly cause: string;
  /** Has the exact SQL statements or commands in backticks, in the order in which to run them. */
  readonly remedy: string;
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

function shellWord(word: string): string {
  return /^[\w.-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}

/** Returns the command, in backticks, that requests a snapshot of the tables. */
export function snapshotCommand(connector: string, tables: readonly string[]): string {
  const options = tables.map((table) => ` --table ${shellWord(table)}`).join("");
  return `\`takhin connector snapshot ${shellWord(connector)}${options}\``;
}

/** Returns the command, in backticks, that restarts the connector's tasks. */
export function restartCommand(connector: string): string {
  return `\`takhin connector restart ${shellWord(connector)}\``;
}
