/** Checks a config against the database, without changing the database. */
import type { ConfigProblem, RawConfig } from "../../../config/config_def.ts";
import { ConfigError, FatalError, RetriableError } from "../../../data/errors.ts";
import type { PluginContext } from "../../../plugins/plugin.ts";
import { type PostgresConnection, quoteIdentifier } from "../connection.ts";
import {
  isCaptured,
  parseSourceConfig,
  qualifiedName,
  type SourceConfig,
} from "./config/source_config.ts";
import {
  type CatalogTable,
  describeTables,
  type ListedTable,
  listTables,
  loadTypes,
} from "./database/catalog.ts";
import { Database, readServerFacts, type ServerFacts } from "./database/database.ts";
import {
  configuredIdentity,
  findPublication,
  OPERATION_NAMES,
  type Publication,
  publicationStatement,
  publishedOperations,
} from "./database/publication.ts";
import { findSlot } from "./database/slot.ts";
import { definitionOf, TableFormat } from "./events/table_format.ts";

const TIMEOUT_MS = 10_000;
const VERSION_MIN = 130000;
const FAILOVER_VERSION_MIN = 170000;
const WARNINGS_PER_KEY_MAX = 10;

const error = (key: string, message: string): ConfigProblem => ({
  key,
  severity: "error",
  message,
});
const warning = (key: string, message: string): ConfigProblem => ({
  key,
  severity: "warning",
  message,
});

/** Reports a failure of `check` as a problem of `key`, unless it names another key. */
async function attempt(
  key: string,
  check: () => Promise<ConfigProblem[]>,
): Promise<ConfigProblem[]> {
  try {
    return await check();
  } catch (failure) {
    if (failure instanceof ConfigError) return [error(failure.key, failure.message)];
    if (!(failure instanceof FatalError || failure instanceof RetriableError)) throw failure;
    return [error(key, `Error while validating connector config: ${failure.message}`)];
  }
}

interface Target {
  readonly config: SourceConfig;
  readonly database: Database;
  readonly connection: PostgresConnection;
  readonly server: ServerFacts;
  readonly tables: readonly ListedTable[];
}

async function checkReplication(
  { config, database, connection, server }: Target,
): Promise<ConfigProblem[]> {
  if (server.walLevel !== "logical") {
    const message =
      `The server's wal_level is ${server.walLevel}. Set it to logical, and restart the server.`;
    return [error("database.hostname", message)];
  }
  if (config["slot.failover"] && server.version < FAILOVER_VERSION_MIN) {
    return [error("slot.failover", "Failover slots need PostgreSQL 17 or later.")];
  }
  // Hosted services grant replication in their own ways, so only an attempt is conclusive.
  await (await database.connectReader("replication")).close();
  return await attempt("slot.name", async () => {
    const slot = await findSlot(connection, config);
    if (slot === null || slot.activePid === null) return [];
    const message = `The replication slot ${config["slot.name"]} is in use. ` +
      "Unless this connector is using it, set another slot.name.";
    return [warning("slot.name", message)];
  });
}

/** Returns the tables that will be published once the task has started. */
function tablesToPublish(
  { config, tables }: Target,
  publication: Publication | null,
): ListedTable[] {
  const mode = config["publication.autocreate.mode"];
  const published = new Set(publication?.publishedTables);
  return tables.filter((table) => {
    if (mode === "filtered") return table.isLogged && isCaptured(config, table);
    if (publication === null) return mode === "all_tables" && table.isLogged;
    return published.has(table.oid) || publication.listedTables.includes(table.oid);
  });
}

async function checkPublication(target: Target): Promise<ConfigProblem[]> {
  const { config, connection, server, tables } = target;
  const name = config["publication.name"];
  const publication = await findPublication(connection, config);
  const statement = publicationStatement(config, publication, tables);
  if (publication === null && (server.isStandby || !server.canCreateInDatabase)) {
    const message = `The role cannot create the publication. Run this as a superuser: ${statement}`;
    return [error("publication.name", message)];
  }
  const operations = [...OPERATION_NAMES.keys()].filter((op) =>
    publication?.operations[op] ?? publishedOperations(config).includes(op)
  );
  const problems = [...OPERATION_NAMES]
    .filter(([op]) => !operations.includes(op) && !config["skipped.operations"].has(op))
    .map(([, op]) => warning("publication.name", `The publication ${name} omits each ${op}.`));
  const published = tablesToPublish(target, publication);
  for (const table of new Set(tables).difference(new Set(published))) {
    if (table.isPartitioned || !isCaptured(config, table)) continue;
    const message = `The publication ${name} has no changes under the name ${
      qualifiedName(table)
    }.`;
    problems.push(warning("publication.name", message));
  }
  if (!operations.includes("u") && !operations.includes("d")) return problems;
  const unmanaged = published.filter((t) =>
    !t.isPartitioned && configuredIdentity(config, t) === null
  );
  for (const table of await describeTables(connection, unmanaged)) {
    if (table.identityColumns?.length !== 0) continue;
    const message =
      `The table ${qualifiedName(table)} has no primary key or replica identity, so ` +
      "PostgreSQL will reject each UPDATE and DELETE on it once it is published. Add a primary key, " +
      `or run: ALTER TABLE ${quoteIdentifier(table.schema, table.name)} REPLICA IDENTITY FULL`;
    problems.push(warning("publication.autocreate.mode", message));
  }
  return problems;
}

function checkTable(
  table: CatalogTable,
  format: TableFormat,
  config: SourceConfig,
): ConfigProblem[] {
  const name = qualifiedName(table);
  const mode = config["snapshot.mode"];
  const problems = format.warnings.map(({ key, message }) => warning(key, message));
  if (!table.isReadable && mode !== "no_data" && mode !== "never") {
    problems.push(warning("database.user", `A snapshot needs the SELECT privilege on ${name}.`));
  }
  if (mode === "initial_only") return problems;
  const identity = table.identityColumns ?? [];
  const unlogged = format.keyColumns.find(({ definition }) => !identity.includes(definition.name));
  if (identity.length > 0 && unlogged !== undefined) {
    const message =
      `The key column ${unlogged.definition.name} is not in the replica identity of ` +
      `${name}, so delete events will have an incomplete key. Set REPLICA IDENTITY to FULL.`;
    problems.push(warning("message.key.columns", message));
  }
  for (const { definition } of format.valueColumns) {
    if (!table.columns[definition.index].isGenerated) continue;
    const message = `The generated column ${name}.${definition.name} is only in the snapshot, ` +
      "unless the publication has publish_generated_columns (PostgreSQL 18).";
    problems.push(warning("column.exclude.list", message));
  }
  return problems;
}

async function checkTables(
  { config, connection, server, tables }: Target,
): Promise<ConfigProblem[]> {
  const captured = await describeTables(connection, tables.filter((t) => isCaptured(config, t)));
  if (captured.length === 0) {
    return [warning("table.include.list", "No table matches the filters.")];
  }
  const resolveType = await loadTypes(connection, captured.flatMap(({ columns }) => columns));
  const settings = { config, moneyScale: server.moneyScale, onLostValue() {} };
  return captured.flatMap((table) =>
    checkTable(table, new TableFormat(definitionOf(table, resolveType), settings), config)
  );
}

function limitWarnings(problems: readonly ConfigProblem[]): ConfigProblem[] {
  const warnings = Map.groupBy(problems.filter((p) => p.severity === "warning"), ({ key }) => key);
  const limited = [...warnings].flatMap(([key, all]) => {
    const omitted = all.length - WARNINGS_PER_KEY_MAX;
    if (omitted <= 0) return all;
    return [...all.slice(0, WARNINGS_PER_KEY_MAX), warning(key, `Further warnings: ${omitted}.`)];
  });
  return [...problems.filter(({ severity }) => severity === "error"), ...limited];
}

export function validate(raw: RawConfig, context: PluginContext): Promise<ConfigProblem[]> {
  return attempt("database.hostname", async () => {
    const config = parseSourceConfig(raw);
    const timeouts = { connectTimeoutMs: TIMEOUT_MS, queryTimeoutMs: TIMEOUT_MS };
    const database = await Database.of(config, context, timeouts);
    await using connection = await database.connect();
    const server = await readServerFacts(connection);
    if (server.version < VERSION_MIN) {
      return [error("database.hostname", "The connector needs PostgreSQL 13 or later.")];
    }
    const target = { config, database, connection, server, tables: await listTables(connection) };
    const streams = config["snapshot.mode"] !== "initial_only";
    return limitWarnings([
      ...streams ? await attempt("database.user", () => checkReplication(target)) : [],
      ...streams ? await attempt("publication.name", () => checkPublication(target)) : [],
      ...await attempt("table.include.list", () => checkTables(target)),
    ]);
  });
}
