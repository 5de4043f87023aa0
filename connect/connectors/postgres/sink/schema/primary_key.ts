/** Describes how to adapt a table whose primary key is not the key of its records. */
import type { SinkRecord } from "../../../../data/record.ts";
import type { TaskProblemError } from "../../../../data/task_problem.ts";
import { quoteIdentifier } from "../../connection.ts";
import { type Change, isCaptured } from "../changes.ts";
import type { SinkSettings } from "../config/settings.ts";
import { problemError, snapshotAdvice, sqlRemedy } from "../problems.ts";
import { type Column, findColumn, type Table } from "../table.ts";
import { addClause, columnName, originStatements } from "./definitions.ts";

/** Whether the source has changed the key of a table that the sink created, and that snapshots replace. */
export function needsRekey(change: Change, table: Table, settings: SinkSettings): boolean {
  const { addsColumns, keyMode, deletes, truncates, snapshotReplacesRows } = settings;
  const isReplaced = deletes === "apply" && (snapshotReplacesRows ?? truncates === "apply");
  if (!addsColumns || !isReplaced || keyMode !== "record_key" || !change.isCaptured) return false;
  const old = table.columns.filter(({ isKey }) => isKey);
  const key = change.key.map(({ name }) => findColumn(table, name, settings));
  const isCreated = old.length > 0 && old.every(({ origin }) => origin !== null);
  return isCreated && !table.hasOtherUniqueIndex && change.kind !== "truncate" &&
    (key.length !== old.length || key.some((column) => !column?.isKey));
}

/** The table must be empty. */
export function rekeyStatements(change: Change, table: Table, settings: SinkSettings): string[] {
  const added = change.key.filter(({ name }) => findColumn(table, name, settings) === undefined);
  const clauses = [
    ...added.map((field) => addClause(change, field, settings)),
    `DROP CONSTRAINT ${quoteIdentifier(table.primaryKey!)}`,
    `ADD PRIMARY KEY (${change.key.map((field) => columnName(field, settings)).join(", ")})`,
  ];
  const comments = originStatements(change, table.sql, added, settings);
  return [`ALTER TABLE ${table.sql} ${clauses.join(", ")}`, ...comments];
}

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
