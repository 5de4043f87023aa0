/** Reads tables, columns and types from PostgreSQL's catalog. */
import { parsePlainJson } from "../../../../../lib/text/plain_json.ts";
import type { PostgresConnection } from "../../connection.ts";
import type { TableName } from "../config/source_config.ts";

/** A column's type, with domains resolved. */
export interface SqlType {
  /** The declared type, which may be a domain. */
  readonly name: string;
  /** The base type, such as `int4` or `hstore`. It is empty for enums, arrays and user-defined composites and ranges. */
  readonly base: string;
  /** The `atttypmod` that has the length or precision, or -1. */
  readonly modifier: number;
  readonly labels: readonly string[] | null;
  readonly element: SqlType | null;
}

export interface CatalogColumn {
  readonly name: string;
  readonly typeOid: number;
  readonly modifier: number;
  readonly typeSql: string;
  readonly isOptional: boolean;
  readonly defaultExpression: string | null;
  readonly isGenerated: boolean;
  /** Whether it is generated when it is read, and so is never in the WAL. */
  readonly isVirtual: boolean;
}

export interface CatalogTable extends TableName {
  readonly oid: number;
  readonly columns: readonly CatalogColumn[];
  /**
   * The primary key, or else the first unique index on plain columns that covers all rows. An index
   * within the replica identity is preferred, because deletes have no other columns.
   */
  readonly keyColumns: readonly string[];
  /** The constraint on `keyColumns`, if it is deferrable. */
  readonly deferrableKey: { readonly name: string; readonly definition: string } | null;
  /** The columns that PostgreSQL logs for a deleted row, or null for all (`FULL`). */
  readonly identityColumns: readonly string[] | null;
  /** The SQL after `REPLICA IDENTITY`, with an index's name in quotes. */
  readonly identityClause: string;
  readonly isReadable: boolean;
  /** Whether row-level security may hide rows from the role. */
  readonly hidesRows: boolean;
}

export interface ListedTable extends TableName {
  readonly oid: number;
  readonly isLogged: boolean;
  readonly isPartitioned: boolean;
  /** Whether the role may alter the table, or add it to a publication. */
  readonly isOwned: boolean;
  /** The OIDs of the tables that it inherits from, or is a partition of. */
  readonly parents: readonly number[];
}

interface CatalogType {
  readonly oid: number;
  readonly name: string;
  readonly isBase: boolean;
  readonly domainOf: number;
  readonly arrayOf: number;
  readonly modifier: number;
  readonly labels: readonly string[] | null;
}

const LIST_TABLES = `
  SELECT c.oid::int8, n.nspname AS schema, c.relname AS name,
    c.relpersistence = 'p' AS "isLogged", c.relkind = 'p' AS "isPartitioned",
    pg_has_role(c.relowner, 'USAGE') AS "isOwned",
    ARRAY(SELECT inhparent::int8 FROM pg_inherits WHERE inhrelid = c.oid) AS parents
  FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
  WHERE c.relkind IN ('r', 'p') AND n.nspname !~ '^(pg_|information_schema$)'`;

/** An invalid index, which a failed `CREATE INDEX CONCURRENTLY` leaves, does not prove uniqueness. */
const firstIndex = (condition: string) => `
  SELECT i.indexrelid, i.indkey, i.indnkeyatts
  FROM pg_index i JOIN pg_class ic ON ic.oid = i.indexrelid
  WHERE i.indrelid = c.oid AND (i.indisvalid OR i.indisprimary) AND ${condition}
  ORDER BY i.indisprimary DESC, EXISTS (
    SELECT FROM pg_index r WHERE r.indrelid = c.oid AND r.indisreplident
      AND i.indkey::int2[] <@ r.indkey::int2[]) DESC, ic.relname LIMIT 1`;

const IS_KEY = "i.indisunique AND i.indexprs IS NULL AND i.indpred IS NULL";

const indexColumns = (condition: string) => `
  ARRAY(SELECT a.attname FROM (${firstIndex(condition)}) i,
      unnest(i.indkey::int2[]) WITH ORDINALITY k(attnum, position), pg_attribute a
    WHERE a.attrelid = c.oid AND a.attnum = k.attnum AND k.position <= i.indnkeyatts
    ORDER BY k.position)`;

/** Whether a permissive policy shows every row to the role, and no restrictive policy hides one. */
const POLICIES_SHOW_ALL_ROWS = `
  SELECT bool_or(polpermissive AND pg_get_expr(polqual, polrelid) = 'true') AND
    bool_and(polpermissive OR pg_get_expr(polqual, polrelid) = 'true')
  FROM pg_policy WHERE polrelid = c.oid AND polcmd IN ('r', '*') AND polqual IS NOT NULL AND EXISTS (
    SELECT FROM unnest(polroles) r WHERE CASE r WHEN 0 THEN true ELSE pg_has_role(r, 'USAGE') END)`;

const DESCRIBE_TABLES = `
  SELECT c.oid::int8, n.nspname AS schema, c.relname AS name,
    ARRAY(SELECT json_build_object(
        'name', a.attname, 'typeOid', a.atttypid::int8, 'modifier', a.atttypmod,
        'typeSql', format_type(a.atttypid, a.atttypmod),
        'isOptional', NOT (a.attnotnull OR t.typnotnull), 'isGenerated', a.attgenerated <> '',
        'isVirtual', a.attgenerated = 'v', 'defaultExpression', pg_get_expr(d.adbin, d.adrelid))
      FROM pg_attribute a JOIN pg_type t ON t.oid = a.atttypid
        LEFT JOIN pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum
      WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum
    ) AS columns,
    ${indexColumns(IS_KEY)} AS "keyColumns",
    (SELECT json_build_object('name', k.conname, 'definition', pg_get_constraintdef(k.oid))
      FROM (${firstIndex(IS_KEY)}) i JOIN pg_constraint k ON k.conindid = i.indexrelid
      WHERE k.conrelid = c.oid AND k.contype IN ('p', 'u') AND k.condeferrable) AS "deferrableKey",
    CASE WHEN c.relreplident <> 'f' THEN ${
  indexColumns(`i.indimmediate AND CASE c.relreplident
      WHEN 'd' THEN i.indisprimary WHEN 'i' THEN i.indisreplident ELSE false END`)
} END AS "identityColumns",
    CASE c.relreplident WHEN 'd' THEN 'DEFAULT' WHEN 'f' THEN 'FULL' ELSE coalesce(
      (SELECT 'USING INDEX "' || ic.relname || '"' FROM pg_index i JOIN pg_class ic
        ON ic.oid = i.indexrelid WHERE i.indrelid = c.oid AND i.indisreplident), 'NOTHING')
    END AS "identityClause",
    has_schema_privilege(n.oid, 'USAGE') AND has_any_column_privilege(c.oid, 'SELECT')
      AS "isReadable",
    row_security_active(c.oid) AND (${POLICIES_SHOW_ALL_ROWS}) IS NOT TRUE AS "hidesRows"
  FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.oid = ANY ($1::oid[])`;

const DESCRIBE_TYPES = `
  WITH RECURSIVE needed(oid) AS (
    SELECT unnest($1::oid[])
    UNION SELECT unnest(ARRAY[t.typbasetype, t.typelem]) FROM pg_type t JOIN needed USING (oid))
  SELECT t.oid::int8, t.typname AS name, t.typtypmod AS modifier, t.typbasetype::int8 AS "domainOf",
    t.typtype = 'b' OR t.typnamespace = 'pg_catalog'::regnamespace AS "isBase",
    CASE WHEN t.typinput = 'array_in'::regproc THEN t.typelem::int8 ELSE 0 END AS "arrayOf",
    CASE WHEN t.typtype = 'e' THEN
      ARRAY(SELECT enumlabel FROM pg_enum WHERE enumtypid = t.oid ORDER BY enumsortorder)
    END AS labels
  FROM pg_type t JOIN needed USING (oid)`;

/** Returns rows with JSON's types. Their numbers must be safe integers. */
export async function queryJson<T>(
  connection: PostgresConnection,
  sql: string,
  ...parameters: (string | readonly string[])[]
): Promise<T[]> {
  const query = `SELECT row_to_json(q) AS json FROM (${sql}) q`;
  const { rows } = await connection.query<{ json: string }>(query, parameters);
  return rows.map(({ json }) => parsePlainJson(json));
}

/** Lists all tables except those of the system. */
export function listTables(connection: PostgresConnection): Promise<ListedTable[]> {
  return queryJson(connection, LIST_TABLES);
}

/** Omits tables that no longer exist. */
export function describeTables(
  connection: PostgresConnection,
  tables: readonly { readonly oid: number }[],
): Promise<CatalogTable[]> {
  return queryJson(connection, DESCRIBE_TABLES, tables.map(({ oid }) => String(oid)));
}

export type TypeResolver = (typeOid: number, modifier: number) => SqlType;

/** A type that has since been dropped resolves to `text`, which preserves its values. */
export async function loadTypes(
  connection: PostgresConnection,
  columns: readonly { readonly typeOid: number }[],
): Promise<TypeResolver> {
  const oids = [...new Set(columns.map(({ typeOid }) => String(typeOid)))];
  const rows = await queryJson<CatalogType>(connection, DESCRIBE_TYPES, oids);
  const types = new Map(rows.map((type) => [type.oid, type]));
  const resolve: TypeResolver = (oid, modifier) => {
    const type = types.get(oid);
    if (type === undefined) {
      return { name: "text", base: "text", modifier: -1, labels: null, element: null };
    }
    const { name, labels, domainOf, arrayOf } = type;
    if (domainOf !== 0) return { ...resolve(domainOf, type.modifier), name };
    const element = arrayOf === 0 ? null : resolve(arrayOf, modifier);
    return { name, base: type.isBase && element === null ? name : "", modifier, labels, element };
  };
  return resolve;
}
