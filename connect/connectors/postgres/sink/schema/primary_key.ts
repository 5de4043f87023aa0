/** Describes how to adapt a table whose primary key is not the key of its records. */
import type { SinkRecord } from "../../../../data/record.ts";
import type { TaskProblemError } from "../../../../data/task_problem.ts";
import { quoteIdentifier } from "../../connection.ts";
import { type Change, isCaptured } from "../changes.ts";
import type { SinkSettings } from "../config/settings.ts";
import { problemError, snapshotAdvice, sqlRemedy } from "../problems.ts";
import { type Column, findColumn, type Table } from "../table.ts";

/** `additions` are the `ADD COLUMN` clauses of the key columns that the table lacks. */
export function keyProblem(
  record: SinkRecord,
  table: Table,
  key: readonly Pick<Column, "sql">[],
  additions: readonly string[] = [],
): TaskProblemError {
  const columns = key.map(({ sql }) => sql).join(", ");
  const replaced = isCaptured(record) ? table.primaryKey : null;
  // Existing rows have no value in a new column, which a primary key would reject.
  const isPrimary = additions.length === 0 && replaced === table.primaryKey;
  const clauses = [
    ...additions,
    ...replaced === null ? [] : [`DROP CONSTRAINT ${quoteIdentifier(replaced)}`],
    `ADD ${isPrimary ? "PRIMARY KEY" : "UNIQUE"} (${columns})`,
  ];
  const snapshot = isCaptured(record) ? `. Then run ${snapshotAdvice(record)}` : "";
  return problemError(record, {
    code: "key_mismatch",
    cause: `The table ${table.sql} has no primary key or unique index on (${columns})`,
    remedy: sqlRemedy(`ALTER TABLE ${table.sql} ${clauses.join(", ")}`) + snapshot,
  });
}

/**
 * Throws `TaskProblemError` if the source's key has changed. The upsert would fail too, but together
 * with the earlier records of its batch, which need the former key.
 */
export function checkKey(change: Change, table: Table, settings: SinkSettings): void {
  if (change.kind !== "write" || settings.insertMode !== "upsert" || table.primaryKey === null) {
    return;
  }
  const key = change.key.map(({ name }) => findColumn(table, name, settings)!);
  const isPrimary = table.columns.every((column) => column.isKey === key.includes(column));
  if (!isPrimary && !table.hasOtherUniqueIndex) throw keyProblem(change.record, table, key);
}

export function renamedKeyProblem(
  record: SinkRecord,
  table: Table,
  from: string,
  to: string,
): TaskProblemError {
  return problemError(record, {
    code: "key_mismatch",
    cause: `The table ${table.sql} has the key column ${from}, but the records have ${to}`,
    remedy: sqlRemedy(`ALTER TABLE ${table.sql} RENAME COLUMN ${from} TO ${to}`) +
      `. Then run ${snapshotAdvice(record)}`,
  });
}
