/** Finds the column that rejected a value because the source's column has another type. */
import type { TaskProblemError } from "../../../../data/task_problem.ts";
import type { PostgresConnection } from "../../connection.ts";
import { toChange } from "../changes.ts";
import { problemError, sqlRemedy } from "../problems.ts";
import type { RowChange } from "../rows.ts";
import type { SinkSession } from "../session.ts";
import { isDataError } from "../sql_errors.ts";
import { type Column, findColumn } from "../table.ts";
import { typeSql } from "../values/column_types.ts";
import { fieldType, retypeStatement } from "./definitions.ts";
import { TEXT } from "./widening.ts";

/** PostgreSQL's error for a row does not name the column. */
async function accepts(
  database: PostgresConnection,
  { cast }: Column,
  literal: string | null,
): Promise<boolean> {
  await database.query("SAVEPOINT probe");
  try {
    await database.query(`SELECT $1::text${cast} IS NULL`, [literal]);
    return true;
  } catch (error) {
    if (!isDataError(error)) throw error;
    return false;
  } finally {
    await database.query("ROLLBACK TO probe; RELEASE probe");
  }
}

/** It must be called in a transaction. The remedy uses `text`, because the batch can have rows of both types. */
export async function typeMismatchProblem(
  { record, table, cells }: RowChange,
  { database, settings }: SinkSession,
): Promise<TaskProblemError | null> {
  const change = toChange(record, settings)!;
  for (const field of change.fields.filter(({ schema }) => schema !== null)) {
    const column = findColumn(table, field.name, settings);
    if (column === undefined) continue;
    const wanted = typeSql(fieldType(change, field));
    if (wanted === typeSql(column.type) || column.type.name === TEXT.name) continue;
    if (await accepts(database, column, cells[column.index] ?? null)) continue;
    return problemError(record, {
      code: "column_too_narrow",
      cause: `The column ${column.sql} of ${table.sql} has the type ${typeSql(column.type)}, ` +
        `which rejects a value of the source's type ${wanted}`,
      remedy: `${sqlRemedy(retypeStatement(table, column, TEXT, true))}. Alternatively, apply ` +
        "the source's migration to the target",
    });
  }
  return null;
}
