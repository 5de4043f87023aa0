/** Builds the SQL statements. Each takes one array of literals per column, so it handles many rows. */
import { keyCells, type RowChange } from "./rows.ts";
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

/** The statement returns the `position` of each row that exists. */
export function existsStatement(rows: readonly RowChange[]): Statement {
  const { from, matches, parameters } = inputOf(rows);
  const sql = `SELECT input.position FROM ${rows[0].table.sql} AS target, ${from} WHERE ${matches}`;
  return { sql, parameters };
}

/** The statement returns the `position` of each row that it has updated. */
export function updateStatement(rows: readonly RowChange[]): Statement {
  const { updatable, from, matches, parameters } = inputOf(rows);
  if (updatable.length === 0) return existsStatement(rows);
  const assignments = updatable.map((column) => `${column.sql} = ${valueOf(column)}`).join(", ");
  const sql = `UPDATE ${rows[0].table.sql} AS target SET ${assignments} FROM ${from} ` +
    `WHERE ${matches} RETURNING input.position`;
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

/** The input is the row under its new key, and further parameters have the old key. */
function moveInputOf(remove: RowChange, to: RowChange) {
  const input = inputOf([to]);
  const isOld = (alias: string) =>
    remove.keyColumns.map(({ sql, cast }, position) =>
      `${alias}.${sql} = ($${input.parameters.length + position + 1}::text[])[1]${cast}`
    ).join(" AND ");
  const parameters = [...input.parameters, ...keyCells(remove).map((literal) => [literal])];
  return { ...input, isOld, parameters };
}

/** The statement returns a row unless the old key is missing, or another row has the new key. */
export function moveStatement(remove: RowChange, to: RowChange): Statement {
  const { table, keyColumns } = to;
  const { columns, updatable, from, matches, isOld, parameters } = moveInputOf(remove, to);
  const where = `${isOld("previous")} AND NOT EXISTS ` +
    `(SELECT FROM ${table.sql} AS target WHERE ${matches} AND NOT (${isOld("target")}))`;
  if (!keyColumns.some(({ isIdentity }) => isIdentity)) {
    const assignments = [...keyColumns, ...updatable]
      .map((column) => `${column.sql} = ${valueOf(column)}`).join(", ");
    const sql = `UPDATE ${table.sql} AS previous SET ${assignments} FROM ${from} WHERE ${where}`;
    return { sql: `${sql} RETURNING 1`, parameters };
  }
  const stored = table.columns.filter(({ isGenerated }) => !isGenerated);
  const values = stored
    .map((column) => columns.includes(column) ? valueOf(column) : `moved.${column.sql}`);
  const sql =
    `WITH moved AS (DELETE FROM ${table.sql} AS previous USING ${from} WHERE ${where} RETURNING previous.*) ` +
    `INSERT INTO ${table.sql} (${namesOf(stored)}) OVERRIDING SYSTEM VALUE ` +
    `SELECT ${values.join(", ")} FROM moved, ${from} RETURNING 1`;
  return { sql, parameters };
}

/** The statement returns a row if both keys exist, and their rows differ in an unavailable value. */
export function moveConflictStatement(remove: RowChange, to: RowChange): Statement {
  const { table, unavailable } = to;
  const { from, matches, isOld, parameters } = moveInputOf(remove, to);
  const textOf = (alias: string) =>
    `ROW(${unavailable.map(({ sql }) => `${alias}.${sql}`).join(", ")})::text`;
  const sql = `SELECT 1 FROM ${table.sql} AS previous, ${table.sql} AS target, ${from} ` +
    `WHERE ${isOld("previous")} AND ${matches} AND ${textOf("previous")} <> ${textOf("target")}`;
  return { sql, parameters };
}
