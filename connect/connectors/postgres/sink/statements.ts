/** Builds the SQL statements. Each takes one array of literals per column, so it handles many rows. */
import type { RowChange } from "./rows.ts";
import type { Column, Table } from "./table.ts";

export interface Statement {
  readonly sql: string;
  readonly parameters: readonly (readonly (string | null)[])[];
}

const valueOf = ({ index, cast }: Column): string => `input.c${index}${cast}`;
const namesOf = (columns: readonly Column[]): string => columns.map(({ sql }) => sql).join(", ");

/** The rows must have values for the same columns. */
function inputOf(rows: readonly RowChange[]) {
  const [{ table, keyColumns, cells }] = rows;
  const columns = table.columns.filter(({ index }) => cells[index] !== undefined);
  const arrays = columns.map((_, position) => `$${position + 1}::text[]`).join(", ");
  const aliases = columns.map(({ index }) => `c${index}`).join(", ");
  return {
    columns,
    updatable: columns.filter((column) => !keyColumns.includes(column) && !column.isIdentity),
    from: `unnest(${arrays}) WITH ORDINALITY AS input(${aliases}, position)`,
    matches: keyColumns.map((column) => `target.${column.sql} = ${valueOf(column)}`).join(" AND "),
    parameters: columns.map(({ index }) => rows.map(({ cells }) => cells[index] ?? null)),
  };
}

export function insertStatement(rows: readonly RowChange[], isUpsert: boolean): Statement {
  const [{ table, keyColumns }] = rows;
  const { columns, updatable, from, parameters } = inputOf(rows);
  const insert = `INSERT INTO ${table.sql} AS target (${namesOf(columns)}) ` +
    `OVERRIDING SYSTEM VALUE SELECT ${columns.map(valueOf).join(", ")} FROM ${from}`;
  if (!isUpsert) return { sql: insert, parameters };
  const assignments = updatable.map(({ sql }) => `${sql} = excluded.${sql}`).join(", ");
  const action = updatable.length === 0 ? "NOTHING" : `UPDATE SET ${assignments}`;
  return { sql: `${insert} ON CONFLICT (${namesOf(keyColumns)}) DO ${action}`, parameters };
}

/** The statement returns the `position` of each row that exists, counted from 1. */
export function updateStatement(rows: readonly RowChange[]): Statement {
  const [{ table }] = rows;
  const { updatable, from, matches, parameters } = inputOf(rows);
  const assignments = updatable.map((column) => `${column.sql} = ${valueOf(column)}`).join(", ");
  const sql = updatable.length === 0
    ? `SELECT input.position FROM ${table.sql} AS target, ${from} WHERE ${matches}`
    : `UPDATE ${table.sql} AS target SET ${assignments} FROM ${from} WHERE ${matches} ` +
      "RETURNING input.position";
  return { sql, parameters };
}

export function deleteStatement(rows: readonly RowChange[]): Statement {
  const { from, matches, parameters } = inputOf(rows);
  const sql = `DELETE FROM ${rows[0].table.sql} AS target USING ${from} WHERE ${matches}`;
  return { sql, parameters };
}

/**
 * PostgreSQL does not truncate a table that a foreign key refers to, even from an empty table, or one
 * with deferred checks that are still pending.
 */
export function truncateStatement({ sql, isReferenced }: Table): Statement {
  const truncate = `SET CONSTRAINTS ALL IMMEDIATE; TRUNCATE ${sql}; SET CONSTRAINTS ALL DEFERRED`;
  return { sql: isReferenced ? `DELETE FROM ${sql}` : truncate, parameters: [] };
}

/** Compares or assigns the key columns, with parameters that start after `skipped` others. */
function keyTerms(keyColumns: readonly Column[], skipped: number): string[] {
  return keyColumns.map(({ sql, cast }, position) =>
    `${sql} = ($${skipped + position + 1}::text[])[1]${cast}`
  );
}

/** The statement returns the columns that can be stored out of line, in the syntax of their casts. */
export function selectToastableStatement(change: RowChange, key: readonly string[]): Statement {
  const { table, keyColumns } = change;
  const outputs = table.columns.filter(({ isToastable }) => isToastable)
    .map(({ sql, type }) => type.name === "money" ? `${sql}::numeric[] AS ${sql}` : sql);
  const where = keyTerms(keyColumns, 0).join(" AND ");
  const sql = `SELECT ${outputs.join(", ")} FROM ${table.sql} WHERE ${where}`;
  return { sql, parameters: key.map((literal) => [literal]) };
}

/** The statement does nothing if the new key exists, as it does when records are delivered again. */
export function changeKeyStatement(
  { table, keyColumns }: RowChange,
  oldKey: readonly string[],
  newKey: readonly string[],
): Statement {
  const [isOld, isNew] = [keyTerms(keyColumns, 0), keyTerms(keyColumns, keyColumns.length)];
  const sql = `UPDATE ${table.sql} SET ${isNew.join(", ")} WHERE ${isOld.join(" AND ")} ` +
    `AND NOT EXISTS (SELECT FROM ${table.sql} WHERE ${isNew.join(" AND ")})`;
  return { sql, parameters: [...oldKey, ...newKey].map((literal) => [literal]) };
}
