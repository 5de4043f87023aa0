/** Resolves table and column names, and reads a table's definition from the system catalogs. */
import { parsePlainJson } from "../../../../lib/text/plain_json.ts";
import { FatalError } from "../../../data/errors.ts";
import { type PostgresConnection, quoteIdentifier, quoteLiteral } from "../connection.ts";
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
  /** Its generation or default expression. */
  readonly expression: string | null;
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
  /** The quoted name that the config gives it, which identifies it in the state table. */
  readonly target: string;
  /** It has any schema but `public`, because operators run remedies with another search path. */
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
  /** The statements that disable the user triggers which the sink's writes fire, if there are any. */
  readonly disableTriggers: string | null;
  /** The statement that exempts the sink from row-level security, if that applies to it. */
  readonly liftPolicies: string | null;
  /** The commands, as letters of `pg_policy.polcmd`, from which policies may hide rows. */
  readonly filteredCommands: string;
}

/** `pg_partition_tree` locks the partitions before their table, so it can deadlock with ALTER TABLE. */
const withPartitions = (oid: string): string =>
  `ARRAY(
  WITH RECURSIVE tree(relid) AS (
    SELECT ${oid} UNION ALL
    SELECT inhrelid FROM tree JOIN pg_catalog.pg_inherits ON inhparent = relid
      JOIN pg_catalog.pg_class child ON child.oid = inhrelid AND child.relispartition
  ) SELECT relid FROM tree)`;

/** Omits a partition's clones of its parent's triggers, and well-known triggers that change no values. */
const DISABLE_TRIGGERS = `
  SELECT string_agg(format('ALTER TABLE %s DISABLE TRIGGER %I',
    (pg_identify_object('pg_class'::regclass, tgrelid, 0)).identity, tgname), '; ' ORDER BY t.oid)
  FROM pg_catalog.pg_trigger t
  WHERE tgrelid = ANY (${withPartitions("c.oid")})
    AND c.relkind <> 'v' AND NOT tgisinternal AND tgenabled IN ('A',
      CASE current_setting('session_replication_role') WHEN 'replica' THEN 'R' ELSE 'O' END::"char")
    AND tgfoid <> 'suppress_redundant_updates_trigger'::regproc AND tgname <> 'ts_insert_blocker'
    AND (tgrelid = c.oid OR NOT EXISTS (SELECT FROM pg_catalog.pg_depend
      WHERE classid = t.tableoid AND objid = t.oid AND deptype = 'P'))`;

const LIFT_POLICIES = `
  SELECT format(CASE WHEN pg_has_role(c.relowner, 'USAGE') THEN 'ALTER TABLE %s.%I NO FORCE ROW LEVEL SECURITY'
    ELSE 'CREATE POLICY takhin_sink ON %s.%I TO %I USING (true)' END,
    c.relnamespace::regnamespace, c.relname, current_user) WHERE row_security_active(c.oid)`;

const FILTERED_COMMANDS = `
  SELECT command FROM unnest('{r,w,d}'::"char"[]) command WHERE row_security_active(c.oid) AND (
    SELECT bool_or(polpermissive AND qual = 'true') AND bool_and(polpermissive OR qual = 'true')
    FROM pg_catalog.pg_policy, pg_get_expr(polqual, polrelid) qual
    WHERE polrelid = c.oid AND polcmd IN (command, '*') AND EXISTS (
      SELECT FROM unnest(polroles) r WHERE CASE r WHEN 0 THEN true ELSE pg_has_role(r, 'USAGE') END)
  ) IS NOT TRUE`;

const TABLE_QUERY = `
  SELECT c.oid, c.relname, c.relkind, c.relnamespace::regnamespace AS schema,
    (SELECT conname FROM pg_catalog.pg_constraint WHERE conrelid = c.oid AND contype = 'p') AS key,
    EXISTS (SELECT FROM pg_catalog.pg_index WHERE indrelid = c.oid AND indisunique AND NOT indisprimary)
      AS other_key,
    EXISTS (
      SELECT FROM pg_catalog.pg_class p
      WHERE p.oid = ANY (${withPartitions("c.oid")})
        AND (p.relhastriggers OR p.relhasrules OR p.relkind NOT IN ('r', 'p'))
    ) AS ordered,
    EXISTS (SELECT FROM pg_catalog.pg_constraint WHERE confrelid = c.oid) AS referenced,
    (${DISABLE_TRIGGERS}) AS triggers, (${LIFT_POLICIES}) AS policies, ARRAY(${FILTERED_COMMANDS}) AS filtered
  FROM pg_catalog.pg_class c WHERE c.oid = to_regclass($1)`;

const CASCADE_QUERY = `
  SELECT conname || ' of ' || conrelid::regclass AS name, conrelid = confrelid AS self,
    confdeltype IN ('c', 'n', 'd') AS on_delete, confupdtype IN ('c', 'n', 'd') AS on_update,
    (SELECT indisprimary FROM pg_catalog.pg_index WHERE indexrelid = conindid) AS on_key
  FROM pg_catalog.pg_constraint
  WHERE confrelid = ANY (${withPartitions("$1::oid")})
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
    depth > is_array::int AS is_domain, scale(0::money::numeric) AS money_scale,
    (SELECT pg_get_expr(adbin, adrelid) FROM pg_catalog.pg_attrdef WHERE adrelid = $1 AND adnum = attnum)
      AS expression,
    ARRAY(SELECT contype FROM pg_catalog.pg_constraint WHERE conrelid = $1 AND attnum = ANY (conkey))
      AS constraints,
    (SELECT typname FROM pg_catalog.pg_type WHERE oid = type),
    (SELECT typnamespace::regnamespace FROM pg_catalog.pg_type WHERE oid = type) AS namespace
  FROM types JOIN pg_catalog.pg_attribute USING (attnum)
  WHERE attrelid = $1 ORDER BY attnum, depth DESC`;

type TextRow = Readonly<Record<string, string>>;

/** Inlines `$1`, which saves two round trips. An escape string does not depend on the session's settings. */
async function select(database: PostgresConnection, sql: string, value: string) {
  const literal = `E${quoteLiteral(value.replaceAll("\\", "\\\\"))}`;
  return (await database.query<TextRow>(sql.replaceAll("$1", () => literal))).rows;
}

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
    type: { ...type, moneyScale: Number(row.money_scale) },
    cast,
    isGenerated: row.attgenerated !== "",
    expression: row.expression,
    isIdentity: row.attidentity === "a",
    isToastable: row.attlen === "-1",
    isKey: row.constraints.includes("p"),
    isNotNull: row.attnotnull === "t",
    hasDefault: row.has_default === "t",
    needsValue: row.attgenerated === "" && (row.constraints.includes("c") ||
      (row.has_default === "f" && (row.attnotnull === "t" || row.is_domain === "t"))),
    labels: parsePlainJson(row.labels ?? "null"),
    origin: parseOrigin(row.comment),
  };
}

async function readCascades(database: PostgresConnection, oid: string): Promise<Cascade[]> {
  return (await select(database, CASCADE_QUERY, oid)).map((row) => ({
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
  const [table] = await select(database, TABLE_QUERY, sql);
  if (table === undefined) return null;
  const columns = (await select(database, COLUMN_QUERY, table.oid)).map(toColumn);
  const isReferenced = table.referenced === "t";
  return {
    oid: table.oid,
    target: sql,
    sql: table.schema === "public" ? sql : `${table.schema}.${quoteIdentifier(table.relname)}`,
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
    disableTriggers: table.triggers,
    liftPolicies: table.policies,
    filteredCommands: table.filtered,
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
