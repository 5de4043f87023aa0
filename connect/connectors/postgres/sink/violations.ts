/** Recognizes the constraint violations that later changes of a captured table would repeat. */
import type { SinkRecord } from "../../../data/record.ts";
import type { TaskProblemError } from "../../../data/task_problem.ts";
import { type PostgresError, quoteIdentifier, quoteLiteral } from "../connection.ts";
import { isCaptured, toChange } from "./changes.ts";
import type { SinkSettings } from "./config/settings.ts";
import { foreignKeyProblem } from "./order.ts";
import { problemError, sqlRemedy } from "./problems.ts";
import type { RowChange } from "./rows.ts";
import { keyProblem } from "./schema/primary_key.ts";
import { typeMismatchProblem } from "./schema/type_mismatch.ts";
import type { SinkSession } from "./session.ts";
import { isForeignKeyViolation, isUniqueViolation } from "./sql_errors.ts";
import { findColumn, type Table } from "./table.ts";

const NOT_NULL_VIOLATION = "23502";
const CHECK_VIOLATION = "23514";
const DATA_EXCEPTION_CLASS = "22";
const INVALID_TEXT = "22P02";

/** The labels come from the schema, because a problem must not reveal the row's value. */
function missingLabelStatements(
  record: SinkRecord,
  table: Table,
  settings: SinkSettings,
): string[] {
  const { key, fields } = toChange(record, settings)!;
  return key.concat(fields).flatMap(({ name, schema }) => {
    const { labels, cast } = findColumn(table, name, settings)!;
    const allowed = (schema?.type === "array" ? schema.items : schema)?.parameters?.get("allowed");
    if (labels === null || allowed === undefined) return [];
    const type = cast.replace(/^::|\[\]$/g, "");
    return allowed.split(",").filter((label) => !labels.includes(label))
      .map((label) => `ALTER TYPE ${type} ADD VALUE IF NOT EXISTS ${quoteLiteral(label)}`);
  });
}

/** Returns null if only the record is at fault. */
export async function violationProblem(
  row: RowChange,
  error: PostgresError,
  session: SinkSession,
): Promise<TaskProblemError | null> {
  const { record, table, keyColumns } = row;
  const { hasOnePartition, settings } = session;
  if (!isCaptured(record)) return null;
  if (isForeignKeyViolation(error)) return foreignKeyProblem(record, table, error.constraint);
  const additions = error.code === INVALID_TEXT
    ? missingLabelStatements(record, table, settings)
    : [];
  if (additions.length > 0) {
    const cause = `An enum type of ${table.sql} lacks labels that the source has`;
    const remedy = sqlRemedy(additions.join("; "));
    return problemError(record, { code: "enum_label_missing", cause, remedy });
  }
  if (error.code.startsWith(DATA_EXCEPTION_CLASS)) return await typeMismatchProblem(row, session);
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
