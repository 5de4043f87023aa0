/** Creates and updates the publication and the replica identities of its tables. */
import { ConfigError, FatalError, RetriableError } from "../../../../data/errors.ts";
import { type PostgresConnection, PostgresError, quoteIdentifier } from "../../connection.ts";
import type { Operation } from "../config/keys.ts";
import {
  isCaptured,
  qualifiedName,
  type SourceConfig,
  type TableName,
} from "../config/source_config.ts";
import {
  type CatalogColumn,
  type CatalogTable,
  describeTables,
  type ListedTable,
  queryJson,
} from "./catalog.ts";
import type { ServerInfo } from "./database.ts";
import { TableTree } from "./table_tree.ts";

const MODE = "publication.autocreate.mode";
/** The version that added column lists, row filters and publications of schemas. */
export const PARTS_SINCE_VERSION = 150000;
/** The version that can publish generated columns, and requires that for those in a replica identity. */
export const GENERATED_COLUMNS_SINCE_VERSION = 180000;
const INSUFFICIENT_PRIVILEGE = "42501";
/** Another connector created or changed the same publication concurrently. */
const ALREADY_EXISTS = ["42710", "23505"];

export const OPERATION_NAMES: ReadonlyMap<Operation, string> = new Map([
  ["c", "insert"],
  ["u", "update"],
  ["d", "delete"],
  ["t", "truncate"],
]);

export interface Publication {
  readonly isForAllTables: boolean;
  /** Whether the database has another slot, whose reader may use this publication. */
  readonly mayBeShared: boolean;
  readonly isViaRoot: boolean;
  readonly hasGeneratedColumns: boolean;
  /** Whether the role may alter it. */
  readonly isOwned: boolean;
  readonly operations: Readonly<Record<Operation, boolean>>;
  /** The OIDs of the tables that were added by name. */
  readonly listedTables: readonly number[];
  /** The OIDs of the tables under which changes are reported. */
  readonly publishedTables: readonly number[];
}

const FIND_PUBLICATION = `
  SELECT puballtables AS "isForAllTables", pubviaroot AS "isViaRoot",
    pg_has_role(pubowner, 'USAGE') AS "isOwned",
    EXISTS (SELECT FROM pg_replication_slots WHERE database = current_database()
      AND plugin = 'pgoutput' AND NOT temporary AND slot_name <> $2) AS "mayBeShared",
    to_jsonb(p) @> '{"pubgencols": "s"}' AS "hasGeneratedColumns",
    json_build_object('c', pubinsert, 'u', pubupdate, 'd', pubdelete, 't', pubtruncate) AS operations,
    ARRAY(SELECT prrelid::int8 FROM pg_publication_rel WHERE prpubid = p.oid) AS "listedTables",
    ARRAY(SELECT relid::int8 FROM pg_get_publication_tables(p.pubname::text)) AS "publishedTables"
  FROM pg_publication p WHERE pubname = $1`;

export async function findPublication(
  connection: PostgresConnection,
  config: SourceConfig,
): Promise<Publication | null> {
  const rows = await queryJson<Publication>(
    connection,
    FIND_PUBLICATION,
    config["publication.name"],
    config["slot.name"],
  );
  return rows[0] ?? null;
}

/** What a later reading needs to show that the publication was altered. */
export interface PublicationVersion {
  /** The transaction that last changed its options or its owner. */
  readonly version: string;
  readonly owner: string;
  readonly isViaRoot: boolean;
  /** Whether it has inserts, updates and deletes, as text. */
  readonly operations: string;
  readonly hasTruncates: boolean;
  /** The OIDs of the catalog rows through which it can publish a future table. */
  readonly memberships: readonly string[];
}

export async function findPublicationVersion(
  connection: PostgresConnection,
  { config, server }: { readonly config: SourceConfig; readonly server: ServerInfo },
): Promise<PublicationVersion | null> {
  const schemas = "UNION SELECT oid FROM pg_publication_namespace WHERE pnpubid = p.oid";
  const sql = `
    SELECT xmin::text AS version, pubowner::text AS owner, pubtruncate AS "hasTruncates",
      pubviaroot AS "isViaRoot", concat(pubinsert, pubupdate, pubdelete) AS operations,
      ARRAY(SELECT p.oid UNION SELECT oid FROM pg_publication_rel WHERE prpubid = p.oid
        ${server.version >= PARTS_SINCE_VERSION ? schemas : ""} ORDER BY 1)::text[] AS memberships
    FROM pg_publication p WHERE pubname = $1`;
  return (await queryJson<PublicationVersion>(connection, sql, config["publication.name"]))[0] ??
    null;
}

/** The part of a table that a publication has. */
export interface PublishedPart {
  readonly oid: number;
  readonly columns: readonly string[];
  readonly hasColumnList: boolean;
  /** An SQL condition. */
  readonly rowFilter: string | null;
}

const FIND_PARTS = `
  SELECT c.oid::int8, t.attnames AS columns, r.prattrs IS NOT NULL AS "hasColumnList",
    t.rowfilter AS "rowFilter"
  FROM pg_publication_tables t JOIN pg_publication p USING (pubname)
    JOIN pg_namespace n ON n.nspname = t.schemaname
    JOIN pg_class c ON c.relnamespace = n.oid AND c.relname = t.tablename
    LEFT JOIN pg_publication_rel r ON r.prpubid = p.oid AND r.prrelid = c.oid
  WHERE pubname = $1`;

/** Returns the parts by the OID of their table. There are none if the connector does not stream. */
export async function findPublishedParts(
  connection: PostgresConnection,
  config: SourceConfig,
  server: ServerInfo,
): Promise<ReadonlyMap<number, PublishedPart>> {
  if (server.version < PARTS_SINCE_VERSION || config["snapshot.mode"] === "initial_only") {
    return new Map();
  }
  const parts = await queryJson<PublishedPart>(connection, FIND_PARTS, config["publication.name"]);
  return new Map(parts.map((part) => [part.oid, part]));
}

/** Applies a column list, so that the snapshot has the columns and the key that the stream has. */
export function withPublishedColumns(table: CatalogTable, part?: PublishedPart): CatalogTable {
  if (!part?.hasColumnList) return table;
  const isListed = (name: string) => part.columns.includes(name);
  const columns = table.columns.filter(({ name }) => isListed(name));
  if (table.keyColumns.every(isListed)) return { ...table, columns };
  const keyColumns = columns.map(({ name }) => name)
    .filter((name) => table.identityColumns?.includes(name));
  return { ...table, columns, keyColumns };
}

function tableList(tables: readonly TableName[]): string {
  if (tables.length === 0) {
    throw new ConfigError(MODE, `No table matches the filters, which ${MODE}=filtered requires`);
  }
  return tables.map(({ schema, name }) => `ONLY ${quoteIdentifier(schema, name)}`).join(", ");
}

/** Truncates are always published, so that `skipped.operations` can include them later. */
export function publishedOperations(config: SourceConfig): Operation[] {
  const skipped = config["skipped.operations"];
  return [...OPERATION_NAMES.keys()].filter((op) => op === "t" || !skipped.has(op));
}

function createStatement(config: SourceConfig, captured: readonly ListedTable[]): string {
  const name = config["publication.name"];
  const mode = config[MODE];
  if (mode === "disabled") {
    const message = `The publication ${name} does not exist. Create it, or change ${MODE}`;
    throw new ConfigError("publication.name", message);
  }
  const tables = mode === "filtered" && !config["follow.migrations"]
    ? `FOR TABLE ${tableList(captured)}`
    : mode === "all_tables"
    ? "FOR ALL TABLES"
    : "";
  const operations = publishedOperations(config).map((op) => OPERATION_NAMES.get(op));
  const viaRoot = config["publish.via.partition.root"] ? ", publish_via_partition_root" : "";
  return `CREATE PUBLICATION ${quoteIdentifier(name)} ${tables} ` +
    `WITH (publish = '${operations}'${viaRoot})`;
}

/**
 * Returns the statement that the config requires, or null if there is none. With `follow.migrations`,
 * only `publishTable` adds tables. Throws `ConfigError`.
 */
export function publicationStatement(
  config: SourceConfig,
  publication: Publication | null,
  tables: readonly ListedTable[],
): string | null {
  const captured = tables.filter((table) => table.isLogged && isCaptured(config, table));
  if (publication === null) return createStatement(config, captured);
  if (config[MODE] !== "filtered") return null;
  const name = config["publication.name"];
  if (publication.isForAllTables) {
    const message = `The publication ${name} is for all tables, so it cannot be filtered. ` +
      `Set another publication.name, or ${MODE}=all_tables`;
    throw new ConfigError(MODE, message);
  }
  const wanted = new Set(captured.map(({ oid }) => oid));
  const isCurrent = [publication.listedTables, publication.publishedTables]
    .some((oids) => new Set(oids).symmetricDifference(wanted).size === 0);
  if (isCurrent || captured.length === 0) return null;
  // `SET TABLE` would remove the column lists and row filters of the tables that stay.
  const listed = new Set(publication.listedTables);
  const changes = {
    DROP: tables.filter(({ oid }) =>
      listed.has(oid) && !wanted.has(oid) && !publication.mayBeShared
    ),
    ADD: config["follow.migrations"] ? [] : captured.filter(({ oid }) => !listed.has(oid)),
  };
  return Object.entries(changes).filter(([, changed]) => changed.length > 0)
    .map(([verb, changed]) =>
      `ALTER PUBLICATION ${quoteIdentifier(name)} ${verb} TABLE ${tableList(changed)}`
    ).join("; ") || null;
}

export async function runPublicationStatement(
  connection: PostgresConnection,
  statement: string,
): Promise<void> {
  try {
    await connection.query(statement);
  } catch (error) {
    if (!(error instanceof PostgresError)) throw error;
    if (ALREADY_EXISTS.includes(error.code)) {
      if (statement.startsWith("CREATE")) return;
      throw new RetriableError(`the publication was changed concurrently: ${error.message}`);
    }
    if (error.code !== INSUFFICIENT_PRIVILEGE) throw error;
    throw new FatalError(
      `failed to set up the publication: ${error.message}. Run this as a superuser: ${statement}`,
    );
  }
}

export const lacksIdentity = (table: CatalogTable): boolean => table.identityColumns?.length === 0;

/** Whether a unique index identifies each row, and `REPLICA IDENTITY FULL` cannot block a write. */
function suitsFullIdentity({ identityClause, keyColumns, columns }: CatalogTable): boolean {
  return identityClause === "DEFAULT" && keyColumns.length > 0 &&
    !columns.some((each) =>
      each.isGenerated || (each.isOptional && keyColumns.includes(each.name))
    );
}

/** Finds the captured tables that the task may publish, and whose updates that would not block. */
export async function findPublishable(
  connection: PostgresConnection,
  config: SourceConfig,
  server: ServerInfo,
  publication: Publication | null,
  tables: readonly ListedTable[],
): Promise<ListedTable[]> {
  if (config[MODE] !== "filtered" || server.isStandby) return [];
  if (publication !== null && (!publication.isOwned || publication.isForAllTables)) return [];
  const published = new Set(publication?.listedTables.concat(publication.publishedTables));
  const missing = tables.filter((table) =>
    table.isLogged && table.isOwned && !published.has(table.oid) && isCaptured(config, table)
  );
  const tree = new TableTree(tables);
  const withPartitions = (table: ListedTable): ListedTable[] =>
    table.isPartitioned ? [table, ...tree.descendants(table)] : [table];
  const described = await describeTables(connection, missing.flatMap(withPartitions));
  const byOid = new Map(described.map((table) => [table.oid, table]));
  const staysWritable = ({ oid, isPartitioned, parents }: ListedTable): boolean => {
    const table = byOid.get(oid);
    if (table === undefined || findBlockingColumn(table, server, publication)) return false;
    // A new partition does not inherit a replica identity.
    const mayAlter = config["follow.migrations"] && !isPartitioned && parents.length === 0;
    return !lacksIdentity(table) || (mayAlter && suitsFullIdentity(table));
  };
  return missing.filter((table) => withPartitions(table).every(staysWritable));
}

/** PostgreSQL rejects updates and deletes if the replica identity has an unpublished generated column. */
export function findBlockingColumn(
  table: CatalogTable,
  server: ServerInfo,
  publication: Publication | null,
): CatalogColumn | undefined {
  if (server.version < GENERATED_COLUMNS_SINCE_VERSION) return undefined;
  return table.columns.find(({ name, isGenerated, isVirtual }) =>
    isGenerated && (isVirtual || !publication?.hasGeneratedColumns) &&
    (table.identityColumns?.includes(name) ?? true)
  );
}

/** It must run in a transaction, so that no table is ever published without a replica identity. */
export async function publishTable(
  connection: PostgresConnection,
  config: SourceConfig,
  table: ListedTable,
): Promise<void> {
  const name = quoteIdentifier(config["publication.name"]);
  await connection.query(`ALTER PUBLICATION ${name} ADD TABLE ${tableList([table])}`);
  // `USING INDEX` would block writes once a migration drops the index.
  if ((await describeTables(connection, [table])).some(lacksIdentity)) {
    await connection.query(`ALTER TABLE ${tableList([table])} REPLICA IDENTITY FULL`);
  }
}

/** Returns the clause that `replica.identity.autoset.values` has for a table. Throws `ConfigError`. */
export function configuredIdentity(config: SourceConfig, table: TableName): string | null {
  const key = "replica.identity.autoset.values";
  if (!isCaptured(config, table)) return null;
  const rules = config[key].filter(({ tables }) => tables.matches(qualifiedName(table)));
  if (rules.length <= 1) return rules[0]?.clause ?? null;
  throw new ConfigError(key, `More than one rule in ${key} matches ${qualifiedName(table)}`);
}

export async function setReplicaIdentities(
  connection: PostgresConnection,
  config: SourceConfig,
  tables: readonly ListedTable[],
): Promise<void> {
  const clauses = new Map(tables.map((table) => [table.oid, configuredIdentity(config, table)]));
  const configured = tables.filter(({ oid }) => clauses.get(oid) !== null);
  for (
    const { oid, schema, name, identityClause } of await describeTables(connection, configured)
  ) {
    const clause = clauses.get(oid);
    if (clause === identityClause) continue;
    const statement = `ALTER TABLE ${quoteIdentifier(schema, name)} REPLICA IDENTITY ${clause}`;
    await connection.query(statement).catch((error) => {
      if (!(error instanceof PostgresError) || error.code !== INSUFFICIENT_PRIVILEGE) throw error;
      throw new FatalError(
        `failed to apply replica.identity.autoset.values: ${error.message}. ` +
          `Run this as the table's owner: ${statement}`,
      );
    });
  }
}
