/** Compares every table with its copy. A value in a column that the source lacks is a difference. */
import type { PostgresConnection } from "../../../connect/connectors/postgres/connection.ts";

const TABLES = `SELECT oid::regclass::text AS name FROM pg_class
  WHERE relnamespace = 'public'::regnamespace AND relkind IN ('r', 'p') AND NOT relispartition`;

/** The rows to compare. Only those that the writer leaves alone can be equal while it runs. */
export type Scope = "all" | "unwritten";

async function readTables(
  database: PostgresConnection,
  scope: Scope,
): Promise<Map<string, string[]>> {
  const tables = new Map<string, string[]>();
  for (const { name } of (await database.query<{ name: string }>(TABLES)).rows) {
    // The sink adds a nullable column only with the first event that has it.
    const { rows } = await database.query<{ text: string }>(
      `SELECT jsonb_strip_nulls(to_jsonb(t))::text AS text FROM ${name} t
       WHERE $1 = 'all' OR coalesce(to_jsonb(t)->>'token' ~ '^seed', true)`,
      [scope],
    );
    tables.set(name, rows.map(({ text }) => text).sort());
  }
  return tables;
}

/** Describes the first difference, or returns null if there is none. */
export async function findDifference(
  source: PostgresConnection,
  target: PostgresConnection,
  scope: Scope,
): Promise<string | null> {
  const copies = await readTables(target, scope);
  for (const [table, rows] of await readTables(source, scope)) {
    const copy = copies.get(table) ?? [];
    for (let i = 0; i < Math.max(rows.length, copy.length); i++) {
      if (rows[i] !== copy[i]) return `${table} has ${rows[i]}, but its copy has ${copy[i]}`;
    }
  }
  return null;
}
