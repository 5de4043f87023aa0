/** The table that the connectors capture, and the statements that fill it. */
import type { PostgresConnection } from "../../connect/connectors/postgres/connection.ts";

export const COLUMN_TYPES = "bigint, integer, numeric, text, boolean, timestamptz, uuid, jsonb";

/** Creates a table and a publication with the same name. */
export async function createTable(sql: PostgresConnection, table: string): Promise<void> {
  await sql.query(`
    CREATE TABLE ${table} (
      id bigint PRIMARY KEY, customer integer NOT NULL, amount numeric(12, 2), note text,
      paid boolean, created timestamptz, reference uuid, details jsonb);
    CREATE PUBLICATION ${table} FOR TABLE ${table}`);
}

/** `first` and `last` are SQL expressions. */
const insertStatement = (table: string, first: string, last: string) => `
  INSERT INTO ${table}
  SELECT i, i % 100000, i % 1000000 / 100.0, 'Order ' || i || ': leave it at the door', i % 3 = 0,
    timestamptz '2026-01-01 00:00Z' + i * interval '1.001003 s', md5(i::text)::uuid,
    ('{"items": ' || i % 7 || ', "channel": "web"}')::jsonb
  FROM generate_series(${first}, ${last}) AS i`;

export interface Insert {
  readonly firstId: number;
  readonly rows: number;
  /** The default is one transaction for all rows. */
  readonly transactionRows?: number;
}

export async function insertRows(
  sql: PostgresConnection,
  table: string,
  { firstId, rows, transactionRows = rows }: Insert,
): Promise<void> {
  const lastId = firstId + rows - 1;
  await sql.query(`DO $$ BEGIN
    FOR id_from IN ${firstId}..${lastId} BY ${transactionRows} LOOP
      ${insertStatement(table, "id_from", `least(id_from + ${transactionRows - 1}, ${lastId})`)};
      COMMIT;
    END LOOP;
  END $$`);
}

/** Throws unless both tables have the same rows. */
export async function verifyCopy(
  sql: PostgresConnection,
  table: string,
  copy: string,
): Promise<void> {
  const { rows: [{ count }] } = await sql.query(`
    SELECT count(*) FROM ${table} a FULL JOIN ${copy} b USING (id)
    WHERE a::text IS DISTINCT FROM b::text`);
  if (count !== "0") throw new Error(`${count} rows differ between ${table} and ${copy}`);
}
