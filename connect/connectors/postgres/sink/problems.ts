/** The parts that the sink's task problems have in common. */
import { memberOf } from "../../../data/members.ts";
import type { SinkRecord } from "../../../data/record.ts";
import { snapshotCommand, type TaskProblem, TaskProblemError } from "../../../data/task_problem.ts";

export type ProblemText = Omit<TaskProblem, "table">;

/** Returns a field of a change event's `source`, or null if the record has none. */
export function sourceField({ value }: SinkRecord, name: string): string | null {
  const field = memberOf(memberOf(value, "source"), name);
  return typeof field === "string" || typeof field === "bigint" ? String(field) : null;
}

/** Without an event, the name comes from Debezium's default topic, `PREFIX.SCHEMA.TABLE`. */
export function sourceTableOf(record: SinkRecord): string {
  const table = sourceField(record, "table");
  if (table === null) return record.origin.topic.split(".").slice(-2).join(".");
  return `${sourceField(record, "schema") ?? "public"}.${table}`;
}

/** Records do not name their connector. */
export function snapshotAdvice(record: SinkRecord): string {
  return `${snapshotCommand("SOURCE", [sourceTableOf(record)])} (SOURCE is the source connector)`;
}

export function problemOf(record: SinkRecord, text: ProblemText): TaskProblem {
  return { ...text, table: sourceTableOf(record) };
}

export function problemError(record: SinkRecord, text: ProblemText): TaskProblemError {
  return new TaskProblemError(problemOf(record, text));
}

export function sqlRemedy(statement: string): string {
  return `In the target database, run \`${statement}\`, and restart the task`;
}
