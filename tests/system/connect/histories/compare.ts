/** Compares tables by value. The copy may have wider types, and columns that the source has dropped. */
import type { PostgresConnection } from "../../../../connect/connectors/postgres/connection.ts";

const TEXT_LENGTH_MAX = 60;

/** Returns the type of each column, or nothing if the table does not exist. */
async function columnsOf(
  database: PostgresConnection,
  table: string,
): Promise<Map<string, string>> {
  const { rows } = await database.query<{ name: string; type: string }>(
    `SELECT attname AS name, atttypid::regtype AS type FROM pg_attribute
     WHERE attrelid = to_regclass($1) AND attnum > 0 AND NOT attisdropped ORDER BY attnum`,
    [table],
  );
  return new Map(rows.map(({ name, type }) => [name, type]));
}

/** Removes only the zeros that a wider type adds. A cast to the source's type would hide differences. */
function textOf(name: string, type: string | undefined, sourceType: string): string {
  // The sink adds a column with the first event that has it.
  if (type === undefined) return "NULL";
  if (type === "text" && /^(?:timestamp|date|interval|numeric|double|integer\[)/.test(sourceType)) {
    // A remedy can turn a column into text, which spells these values differently.
    const wide = sourceType === "date" ? "timestamp" : sourceType;
    return `CASE WHEN pg_input_is_valid(${name}, '${wide}') ` +
      `THEN ${textOf(`${name}::${wide}`, wide, wide)} ELSE ${name} END`;
  }
  if (type === "numeric") return `trim_scale(${name})::text`;
  if (type === "date" || type.startsWith("timestamp")) return `${name}::timestamptz::text`;
  const text = `${name}::text`;
  return `CASE WHEN length(${text}) > ${TEXT_LENGTH_MAX} THEN md5(${text}) ELSE ${text} END`;
}

async function rowsOf(
  database: PostgresConnection,
  table: string,
  columns: ReadonlyMap<string, string>,
): Promise<string[]> {
  const types = await columnsOf(database, table);
  if (types.size === 0) return [];
  const values = [...columns].map(([name, type]) =>
    `${textOf(name, types.get(name), type)} AS ${name}`
  );
  const { rows } = await database.query(`SELECT ${values} FROM ${table}`);
  return rows.map((row) => JSON.stringify(row)).sort();
}

/** Describes the first difference, or returns null if the tables are equal. */
export async function findDifference(
  source: PostgresConnection,
  target: PostgresConnection,
  tables: readonly string[],
): Promise<string | null> {
  for (const table of tables) {
    const columns = await columnsOf(source, table);
    const expected = await rowsOf(source, table, columns);
    const actual = await rowsOf(target, table, columns);
    for (let i = 0; i < Math.max(expected.length, actual.length); i++) {
      if (expected[i] === actual[i]) continue;
      return `${table} has ${expected.length} rows with ${expected[i]}, ` +
        `but its copy has ${actual.length} with ${actual[i]}`;
    }
  }
  return null;
}
