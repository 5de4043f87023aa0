/** Reads the catalog facts from which a later reading shows whether rows changed without events. */
import { crc32 } from "node:zlib";
import type { PostgresConnection } from "../../connection.ts";
import {
  isIncluded,
  qualifiedName,
  type SourceConfig,
  type TableName,
} from "../config/source_config.ts";
import { loadTypes, queryJson, type SqlType } from "../database/catalog.ts";
import type { ServerInfo } from "../database/database.ts";
import { PARTS_SINCE_VERSION } from "../database/publication.ts";
import { rulesFor } from "../events/column_format.ts";
import { configuredKeyColumns } from "../events/table_format.ts";
import { mapType, type TypeSettings } from "../types/type_mapping.ts";

/** The config keys that determine the values of a type. */
const HANDLING_KEYS: ReadonlyMap<string, readonly (keyof SourceConfig)[]> = new Map([
  ["numeric", ["decimal.handling.mode"]],
  ["money", ["decimal.handling.mode", "money.fraction.digits"]],
  ["date", ["time.precision.mode"]],
  ["time", ["time.precision.mode"]],
  ["timestamp", ["time.precision.mode"]],
  ["interval", ["interval.handling.mode"]],
  ["hstore", ["hstore.handling.mode"]],
  ["bytea", ["binary.handling.mode"]],
]);

export interface ColumnShape {
  /** The `attnum`, which a rename preserves and which is never reused. */
  readonly number: number;
  readonly name: string;
  readonly typeOid: number;
  readonly modifier: number;
  /** The transaction that last altered the column. */
  readonly version: string;
  /** Set if it was added with a default, which the existing rows got without a rewrite. */
  readonly isBackfilled?: true;
  readonly isGenerated?: true;
  /** The OID and text of each label of its enum. */
  readonly labels?: readonly string[];
  /** Whether events lack it, because its type is not supported. */
  readonly isOmitted?: boolean;
  /** A checksum of the configs that determine its values. Earlier versions did not store it. */
  readonly settings?: number;
}

/** A table that stores rows: the captured table itself, or one of its partitions. */
export interface Storage {
  readonly oid: number;
  /** The `relfilenode`. It equals the OID until the table is rewritten or truncated. */
  readonly file: number;
  /** The OID of its TOAST table, or 0. */
  readonly toast?: number;
  /** Whether the last `VACUUM` or `ANALYZE` found rows. */
  readonly hasRows?: boolean;
  /** The transactions that attached it and its parents below the captured table. */
  readonly attachment: string;
  /** Whether it was created by `PARTITION OF`, and so never had rows outside its parent. */
  readonly isCreatedAsPartition: boolean;
}

export interface TableShape extends TableName {
  readonly oid: number;
  /** Only the columns that events include. */
  readonly columns: readonly ColumnShape[];
  readonly lastColumnNumber: number;
  /** The highest number of a dropped column, or 0. */
  readonly lastDroppedNumber: number;
  /** The column numbers of the primary key. */
  readonly key: string | null;
  /** Like `key`, after `message.key.columns`. Earlier versions did not store it. */
  readonly eventKey?: string | null;
  readonly storage: readonly Storage[];
  /** The catalog rows that publish it. Publishing it again, or changing its row filter, creates a new one. */
  readonly memberships: readonly Membership[];
}

export interface Membership {
  readonly kind: "database" | "schema" | "parent" | "table";
  readonly id: string;
}

/** `pg_partition_tree` would lock the tables, and ignore the transaction's snapshot. */
const TREE = `
  WITH RECURSIVE below(oid, attachment) AS (
    SELECT c.oid, '' UNION ALL
    SELECT i.inhrelid, attachment || '/' || i.xmin::text
    FROM below b JOIN pg_inherits i ON i.inhparent = b.oid WHERE c.relkind = 'p'
  ), above(oid, attachment) AS (
    SELECT c.oid, '' UNION ALL
    SELECT i.inhparent, attachment || '/' || i.xmin::text
    FROM above a JOIN pg_inherits i ON i.inhrelid = a.oid WHERE c.relispartition)`;

const COLUMNS = `${TREE}
  SELECT json_strip_nulls(json_build_object('number', a.attnum, 'name', a.attname,
    'typeOid', a.atttypid::int8, 'modifier', a.atttypmod, 'version', a.xmin::text,
    'isGenerated', nullif(a.attgenerated <> '', false),
    'isBackfilled', (SELECT true FROM below b WHERE (SELECT atthasmissing FROM pg_attribute
      WHERE attrelid = b.oid AND attname = a.attname) LIMIT 1),
    'labels', (SELECT array_agg(e.oid::text || ' ' || e.enumlabel ORDER BY e.oid)
      FROM pg_type t JOIN pg_enum e ON e.enumtypid IN (t.oid, t.typelem, t.typbasetype)
      WHERE t.oid = a.atttypid)))
  FROM pg_attribute a WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped
    AND coalesce(a.attnum::text = ANY (listed.numbers), true)
  ORDER BY a.attnum`;

/** `ATTACH PARTITION` updates the catalog row of every column, but not those of the system columns. */
const STORAGE = `${TREE}
  SELECT json_build_object('oid', s.oid::int8, 'file', s.relfilenode::int8, 'toast', s.reltoastrelid::int8,
    'hasRows', s.reltuples > 0,
    'attachment', attachment, 'isCreatedAsPartition', s.relispartition AND EXISTS (
      SELECT FROM pg_attribute a JOIN pg_attribute system USING (attrelid)
      WHERE attrelid = s.oid AND system.attnum = -1 AND a.attinhcount > 0
        AND a.xmin = system.xmin AND a.cmin = system.cmin))
  FROM below JOIN pg_class s USING (oid) WHERE s.relkind = 'r' ORDER BY s.oid`;

/** The dependency on the schema is updated if the table moves to another one. */
const SCHEMA_MEMBERSHIPS = `
  UNION ALL SELECT CASE WHEN a.oid <> c.oid THEN 'parent' WHEN d.xmin = (
      SELECT xmin FROM pg_attribute WHERE attrelid = c.oid AND attnum = -1
    ) THEN 'schema' ELSE 'table' END, s.oid::text || '/' || d.xmin::text || attachment
  FROM above a JOIN pg_depend d ON d.classid = 'pg_class'::regclass AND d.objid = a.oid
    JOIN pg_publication_namespace s ON s.pnnspid = d.refobjid
  WHERE s.pnpubid = p.oid AND d.refclassid = 'pg_namespace'::regclass`;

const shapesQuery = ({ version }: ServerInfo): string => `
  SELECT c.oid::int8, n.nspname AS schema, c.relname AS name, c.relnatts AS "lastColumnNumber",
    (SELECT coalesce(max(attnum), 0) FROM pg_attribute WHERE attrelid = c.oid AND attisdropped)
      AS "lastDroppedNumber",
    (SELECT indkey::text FROM pg_index WHERE indrelid = c.oid AND indisprimary) AS key,
    ARRAY(${COLUMNS}) AS columns, ARRAY(${STORAGE}) AS storage,
    ARRAY(${TREE} SELECT row_to_json(m) FROM (
      SELECT 'database' AS kind, p.oid::text AS id WHERE p.puballtables
      UNION ALL SELECT CASE a.oid WHEN c.oid THEN 'table' ELSE 'parent' END, r.oid::text || attachment
      FROM above a JOIN pg_publication_rel r ON r.prrelid = a.oid WHERE r.prpubid = p.oid
      ${version >= PARTS_SINCE_VERSION ? SCHEMA_MEMBERSHIPS : ""}
    ) m WHERE c.relpersistence = 'p' ORDER BY id) AS memberships
  FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
    LEFT JOIN pg_publication p ON p.pubname = $2
    LEFT JOIN LATERAL (
      SELECT regexp_split_to_array(to_jsonb(r) ->> 'prattrs', '[^0-9]+') AS numbers
      FROM pg_publication_rel r WHERE r.prpubid = p.oid AND r.prrelid = c.oid) listed ON true
  WHERE c.oid = ANY ($1::oid[])`;

/** Takes no lock on the tables, and omits those that no longer exist. */
export async function readShapes(
  connection: PostgresConnection,
  { config, server }: { readonly config: SourceConfig; readonly server: ServerInfo },
  tables: readonly { readonly oid: number }[],
): Promise<TableShape[]> {
  const oids = tables.map(({ oid }) => String(oid));
  const shapes = await queryJson<TableShape>(
    connection,
    shapesQuery(server),
    oids,
    config["publication.name"],
  );
  const resolveType = await loadTypes(connection, shapes.flatMap(({ columns }) => columns));
  const settings = { config, moneyScale: server.moneyScale };
  return shapes.map((shape) => ({
    ...shape,
    eventKey: configuredKeyColumns(shape, config).map(({ number }) => number).join(" ") ||
      shape.key,
    columns: includedColumns(config, shape).map((column) =>
      withSettings(column, shape, resolveType(column.typeOid, column.modifier), settings)
    ),
  }));
}

function withSettings(
  column: ColumnShape,
  table: TableName,
  type: SqlType,
  settings: TypeSettings,
): ColumnShape {
  const { config } = settings;
  const isUnknown = mapType(type, settings, false) === null;
  if (isUnknown && !config["include.unknown.datatypes"]) {
    return { ...column, isOmitted: true, settings: -1 };
  }
  const keys = HANDLING_KEYS.get((type.element ?? type).base) ??
    (isUnknown ? ["binary.handling.mode"] as const : []);
  const masks = rulesFor(config, qualifiedName(table), column.name).map(({ key }) => key);
  return { ...column, settings: crc32([...keys.map((key) => config[key]), ...masks].join()) };
}

export function includedColumns<Column extends { readonly name: string }>(
  config: SourceConfig,
  table: TableName & { readonly columns: readonly Column[] },
): Column[] {
  return table.columns.filter(({ name }) =>
    isIncluded(config, "column", `${qualifiedName(table)}.${name}`)
  );
}

/** Unlike a `SELECT`, the size counts uncommitted rows and needs no privilege. It would wait for a lock. */
const COUNT_EMPTY = `
  SELECT count(*) FROM unnest($1::oid[], $2::oid[]) s(oid, file) WHERE CASE WHEN NOT EXISTS (
    SELECT FROM pg_locks WHERE relation = s.oid AND mode = 'AccessExclusiveLock'
  ) THEN pg_relation_size(s.oid) = 0 AND pg_relation_filenode(s.oid) = s.file END`;

/** Returns false if that is unknown. */
export async function isEmpty(
  connection: PostgresConnection,
  storage: readonly Storage[],
): Promise<boolean> {
  const oids = storage.map(({ oid }) => String(oid));
  const files = storage.map(({ file }) => String(file));
  const [{ count }] = await queryJson<{ count: number }>(connection, COUNT_EMPTY, oids, files);
  return count === storage.length;
}
