/** Resolves table and column names, and reads a table's definition from the system catalogs. */
import { FatalError } from "../../../data/errors.ts";
import { type PostgresConnection, quoteIdentifier } from "../connection.ts";
import type { SinkSettings } from "./config/settings.ts";
import { type ColumnOrigin, parseOrigin } from "./schema/column_origin.ts";
import type { ColumnType } from "./values/literals.ts";

/** PostgreSQL truncates longer names. */
export const NAME_BYTES_MAX = 63;

export interface Column {
  /** The position in `Table.columns`. */
  readonly index: number;
  readonly name: string;
  readonly sql: string;
  readonly type: ColumnType;
  /**
   * The cast from text. It has no length, because an explicit cast would silently truncate a value
   * that the assignment to the column rejects.
   */
  readonly cast: string;
  /** Whether PostgreSQL computes it from other columns. */
  readonly isGenerated: boolean;
  /** Whether it is `GENERATED ALWAYS AS IDENTITY`, which can be inserted but not updated. */
  readonly isIdentity: boolean;
  readonly isToastable: boolean;
  /** Whether it is part of the primary key. */
  readonly isKey: boolean;
  readonly isNotNull: boolean;
  readonly hasDefault: boolean;
  /** Whether a constraint can reject a new row that omits it. */
  readonly needsValue: boolean;
  /** Null unless the type is an enum. */
  readonly labels: readonly string[] | null;
  readonly origin: ColumnOrigin | null;
}

/** A foreign key that changes the referring rows, with `CASCADE`, `SET NULL` or `SET DEFAULT`. */
export interface Cascade {
  readonly name: string;
  readonly onDelete: boolean;
  readonly onUpdate: boolean;
  readonly isSelf: boolean;
  readonly isOnPrimaryKey: boolean;
}

export interface Table {
  /** The same for all names of the table. */
  readonly oid: string;
  readonly sql: string;
  readonly name: string;
  readonly schemaSql: string;
  readonly isPartitioned: boolean;
  /** The name of the constraint. */
  readonly primaryKey: string | null;
  readonly hasOtherUniqueIndex: boolean;
  /** The cascades that changes to this table fire in this session. */
  readonly cascades: readonly Cascade[];
  readonly columns: readonly Column[];
  readonly columnsByName: ReadonlyMap<string, Column>;
  /** Whether foreign keys, triggers or rules can observe each change and its order. */
  readonly isOrdered: boolean;
  /** Whether a foreign key refers to it. */
  readonly isReferenced: boolean;
}

const TABLE_QUERY = `
  SELECT c.oid, c.relname, c.relkind, c.relnamespace::regnamespace AS schema,
    (SELECT conname FROM pg_catalog.pg_constraint WHERE conrelid = c.oid AND contype = 'p') AS key,
    EXISTS (SELECT FROM pg_catalog.pg_index WHERE indrelid = c.oid AND indisunique AND NOT indisprimary)
      AS other_key,
    EXISTS (
      SELECT FROM pg_catalog.pg_class p
      WHERE p.oid = ANY (c.oid || ARRAY(SELECT relid::oid FROM pg_partition_tree(c.oid)))
        AND (p.relhastriggers OR p.relhasrules OR p.relkind NOT IN ('r', 'p'))
    ) AS ordered,
    EXISTS (SELECT FROM pg_catalog.pg_constraint WHERE confrelid = c.oid) AS referenced
  FROM pg_catalog.pg_class c WHERE c.oid = to_regclass($1)`;

const CASCADE_QUERY = `
  SELECT conname || ' of ' || conrelid::regclass AS name, conrelid = confrelid AS self,
    confdeltype IN ('c', 'n', 'd') AS on_delete, confupdtype IN ('c', 'n', 'd') AS on_update,
    (SELECT indisprimary FROM pg_catalog.pg_index WHERE indexrelid = conindid) AS on_key
  FROM pg_catalog.pg_constraint
  WHERE confrelid = ANY ($1::oid || ARRAY(SELECT relid::oid FROM pg_partition_tree($1::oid)))
    AND current_setting('session_replication_role') <> 'replica'`;

/** Follows each column's type through domains and arrays to its base type. */
const COLUMN_QUERY = `
  WITH RECURSIVE types AS (
    SELECT attnum, atttypid AS type, atttypmod AS modifier, false AS is_array, 0 AS depth
    FROM pg_catalog.pg_attribute WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped
    UNION ALL
    SELECT attnum, CASE WHEN t.typtype = 'd' THEN t.typbasetype ELSE t.typelem END,
      greatest(modifier, t.typtypmod), is_array OR t.typtype <> 'd', depth + 1
    FROM types JOIN pg_catalog.pg_type t ON t.oid = type
    WHERE t.typtype = 'd' OR (t.typcategory = 'A' AND t.typelem <> 0)
  )
  SELECT DISTINCT ON (attnum) attname, attgenerated, attidentity, attlen, modifier, is_array,
    attnotnull, atthasdef OR attidentity <> '' AS has_default, col_description($1, attnum) AS comment,
    (SELECT json_agg(enumlabel) FROM pg_catalog.pg_enum WHERE enumtypid = type) AS labels,
    depth > is_array::int AS is_domain,
    ARRAY(SELECT contype FROM pg_catalog.pg_constraint WHERE conrelid = $1 AND attnum = ANY (conkey))
      AS constraints,
    (SELECT typname FROM pg_catalog.pg_type WHERE oid = type),
    (SELECT typnamespace::regnamespace FROM pg_catalog.pg_type WHERE oid = type) AS namespace
  FROM types JOIN pg_catalog.pg_attribute USING (attnum)
  WHERE attrelid = $1 ORDER BY attnum, depth DESC`;

type TextRow = Readonly<Record<string, string>>;

function toColumn(row: TextRow, index: number): Column {
  const type = { name: row.typname, isArray: row.is_array === "t", modifier: Number(row.modifier) };
  const castTo = (name: string) => `::${name}${type.isArray ? "[]" : ""}`;
  // The input syntax of money depends on the locale, but that of numeric does not.
  const cast = (type.name === "money" ? castTo("numeric") : "") +
    castTo(`${row.namespace}.${quoteIdentifier(type.name)}`);
  return {
    index,
    name: row.attname,
    sql: quoteIdentifier(row.attname),
    type,
    cast,
    isGenerated: row.attgenerated !== "",
    isIdentity: row.attidentity === "a",
    isToastable: row.attlen === "-1",
    isKey: row.constraints.includes("p"),
    isNotNull: row.attnotnull === "t",
    hasDefault: row.has_default === "t",
    needsValue: row.attgenerated === "" && (row.constraints.includes("c") ||
      (row.has_default === "f" && (row.attnotnull === "t" || row.is_domain === "t"))),
    labels: JSON.parse(row.labels ?? "null"),
    origin: parseOrigin(row.comment),
  };
}

async function readCascades(database: PostgresConnection, oid: string): Promise<Cascade[]> {
  return (await database.query<TextRow>(CASCADE_QUERY, [oid])).rows.map((row) => ({
    name: row.name,
    onDelete: row.on_delete === "t",
    onUpdate: row.on_update === "t",
    isSelf: row.self === "t",
    isOnPrimaryKey: row.on_key === "t",
  })).filter(({ onDelete, onUpdate }) => onDelete || onUpdate);
}

export async function hasRows(database: PostgresConnection, { sql }: Table): Promise<boolean> {
  return (await database.query(`SELECT FROM ${sql} LIMIT 1`)).rowCount > 0;
}

/** Returns null if the table does not exist. */
export async function readTable(database: PostgresConnection, sql: string): Promise<Table | null> {
  const [table] = (await database.query<TextRow>(TABLE_QUERY, [sql])).rows;
  if (table === undefined) return null;
  const columns = (await database.query<TextRow>(COLUMN_QUERY, [table.oid])).rows.map(toColumn);
  const isReferenced = table.referenced === "t";
  return {
    oid: table.oid,
    sql,
    name: table.relname,
    schemaSql: table.schema,
    isPartitioned: table.relkind === "p",
    primaryKey: table.key,
    hasOtherUniqueIndex: table.other_key === "t",
    cascades: table.ordered === "t" ? await readCascades(database, table.oid) : [],
    columns,
    columnsByName: new Map(columns.map((column) => [column.name, column])),
    isOrdered: table.ordered === "t" || isReferenced,
    isReferenced,
  };
}

/** Returns the name that PostgreSQL would store for an identifier. */
export function storedName(name: string, { preservesCase }: SinkSettings): string {
  const folded = preservesCase ? name : name.replace(/[A-Z]+/g, (text) => text.toLowerCase());
  return folded.slice(0, new TextEncoder().encodeInto(folded, new Uint8Array(NAME_BYTES_MAX)).read);
}

/** A column with exactly the field's name is preferred to one with the folded name. */
export function findColumn(table: Table, name: string, settings: SinkSettings): Column | undefined {
  return table.columnsByName.get(name) ?? table.columnsByName.get(storedName(name, settings));
}

/** Quotes TABLE, SCHEMA.TABLE or DATABASE.SCHEMA.TABLE. Throws `FatalError` for any other name. */
export function tableSql(name: string, settings: SinkSettings): string {
  const parts = name.split(".").map((part) => storedName(part, settings));
  if (parts.length === 3 && parts[0] === settings.connection.database) parts.shift();
  if (parts.length <= 2 && !parts.includes("")) return quoteIdentifier(...parts);
  throw new FatalError(
    `the table name ${name} is not TABLE or SCHEMA.TABLE; change ` +
      `${settings.keyNames.tableFormat}, or rename the topic with the RegexRouter transform`,
  );
}
