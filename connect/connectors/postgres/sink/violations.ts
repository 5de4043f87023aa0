/** Recognizes the constraint violations that later changes of a captured table would repeat. */
import type { TaskProblemError } from "../../../data/task_problem.ts";
import { type PostgresError, quoteIdentifier } from "../connection.ts";
import { isCaptured } from "./changes.ts";
import { foreignKeyProblem } from "./order.ts";
import { problemError, sqlRemedy } from "./problems.ts";
import type { RowChange } from "./rows.ts";
import { keyProblem } from "./schema/primary_key.ts";
import type { SinkSession } from "./session.ts";
import { isForeignKeyViolation, isUniqueViolation } from "./sql_errors.ts";

const NOT_NULL_VIOLATION = "23502";
const CHECK_VIOLATION = "23514";

/** Returns null if only the record is at fault. */
export async function violationProblem(
  { record, table, keyColumns }: RowChange,
  error: PostgresError,
  { hasOnePartition, settings }: SinkSession,
): Promise<TaskProblemError | null> {
  if (!isCaptured(record)) return null;
  if (isForeignKeyViolation(error)) return foreignKeyProblem(record, table, error.constraint);
  const column = table.columnsByName.get(error.column ?? "");
  if (error.code === NOT_NULL_VIOLATION && column !== undefined && !column.isKey) {
    return problemError(record, {
      code: "column_required",
      cause:
        `The column ${column.sql} of ${table.sql} is NOT NULL, but the source's row has no value`,
      remedy: sqlRemedy(`ALTER TABLE ${table.sql} ALTER COLUMN ${column.sql} DROP NOT NULL`),
    });
  }
  if (error.code === CHECK_VIOLATION && error.constraint === null && table.isPartitioned) {
    const partition = `${table.schemaSql}.${quoteIdentifier(`default_${table.name}`)}`;
    return problemError(record, {
      code: "partition_missing",
      cause: `The table ${table.sql} has no partition for a row`,
      remedy: `${sqlRemedy(`CREATE TABLE ${partition} PARTITION OF ${table.sql} DEFAULT`)}. ` +
        "Alternatively, create the partition that the source has",
    });
  }
  if (!isUniqueViolation(error) || error.constraint === null) return null;
  if (settings.insertMode === "insert") return null;
  if (error.constraint === table.primaryKey) return keyProblem(record, table, keyColumns);
  if (await hasOnePartition(record.origin.topic)) return null;
  const name = quoteIdentifier(error.constraint);
  return problemError(record, {
    code: "unique_unordered",
    cause: `The constraint ${name} of ${table.sql} rejects a row, and records of different ` +
      "partitions do not arrive in the source's order",
    remedy: sqlRemedy(
      `ALTER TABLE ${table.sql} DROP CONSTRAINT IF EXISTS ${name}; ` +
        `DROP INDEX IF EXISTS ${table.schemaSql}.${name}`,
    ),
  });
}
