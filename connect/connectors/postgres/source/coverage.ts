/** Finds the changes that the topics will lack, and the writes that publishing a table will block. */
import { type PostgresConnection, quoteIdentifier } from "../connection.ts";
import { isCaptured, qualifiedName, type SourceConfig } from "./config/source_config.ts";
import { type CatalogTable, describeTables, type ListedTable } from "./database/catalog.ts";
import type { ServerInfo } from "./database/database.ts";
import {
  configuredIdentity,
  GENERATED_COLUMNS_SINCE_VERSION,
  OPERATION_NAMES,
  type Publication,
  publishedOperations,
} from "./database/publication.ts";
import { TableTree } from "./database/table_tree.ts";
import type { FormatWarning } from "./events/table_format.ts";
import { tableTopic } from "./events/topics.ts";

const WARNINGS_PER_KEY_MAX = 10;

const quoted = ({ schema, name }: ListedTable | CatalogTable) => quoteIdentifier(schema, name);

/** The publication as it will be once the task has created or updated it. */
class Coverage {
  private readonly tree: TableTree;
  private readonly isViaRoot: boolean;
  /** The published tables, and all of their partitions. */
  readonly members: ReadonlySet<ListedTable>;

  constructor(
    private readonly config: SourceConfig,
    private readonly publication: Publication | null,
    tables: readonly ListedTable[],
  ) {
    const mode = config["publication.autocreate.mode"];
    const oids = new Set(publication?.publishedTables.concat(publication.listedTables));
    const published = tables.filter((table) => {
      if (mode === "filtered") return table.isLogged && isCaptured(config, table);
      return publication === null ? mode === "all_tables" : oids.has(table.oid);
    });
    this.tree = new TableTree(tables);
    this.isViaRoot = publication?.isViaRoot ?? config["publish.via.partition.root"];
    const withPartitions = published.flatMap((table) =>
      table.isPartitioned ? [table, ...this.tree.descendants(table)] : [table]
    );
    this.members = new Set(withPartitions.filter((table) => table.isLogged || table.isPartitioned));
  }

  /** Returns the table under whose name the changes of a table with rows appear in the stream. */
  streamedAs(table: ListedTable): ListedTable | null {
    if (!this.members.has(table)) return null;
    if (!this.isViaRoot) return table;
    const roots = this.tree.partitionAncestors(table).filter((parent) => this.members.has(parent));
    return roots.at(-1) ?? table;
  }

  /** Returns why a captured table's topic will lack changes, or null if it gets all of them. */
  findGap(table: ListedTable): string | null {
    const name = qualifiedName(table);
    if (table.isPartitioned && !this.isViaRoot) return this.findPartitionGap(table);
    if (!table.isLogged) return `The table ${name} is unlogged, so its changes cannot be captured.`;
    const source = this.streamedAs(table);
    if (source === null) {
      const publication = this.config["publication.name"];
      return `The publication ${publication} omits ${name}, so its changes are not captured. ` +
        `Run: ALTER PUBLICATION ${quoteIdentifier(publication)} ADD TABLE ${quoted(table)}`;
    }
    if (source !== table) {
      return `Changes of the partition ${name} are published as changes of ` +
        `${qualifiedName(source)}. Capture that table instead of its partitions.`;
    }
    const child = table.isPartitioned ? undefined : this.findUncaptured(table);
    if (child === undefined) return null;
    return `The table ${qualifiedName(child)} inherits from ${name} but is not captured, so a ` +
      `snapshot of ${name} has its rows, and the stream lacks their changes. Capture both tables.`;
  }

  private findUncaptured(parent: ListedTable): ListedTable | undefined {
    return this.tree.descendants(parent)
      .find((table) => !table.isPartitioned && !isCaptured(this.config, table));
  }

  private findPartitionGap(table: ListedTable): string | null {
    const name = qualifiedName(table);
    const fix = this.publication === null
      ? "set publish.via.partition.root=true"
      : `run: ALTER PUBLICATION ${quoteIdentifier(this.config["publication.name"])} ` +
        "SET (publish_via_partition_root)";
    const partition = this.findUncaptured(table);
    if (partition !== undefined) {
      return `Changes of ${name} are published under the names of its partitions, and the ` +
        `partition ${qualifiedName(partition)} is not captured. Capture the partitions, or ${fix}`;
    }
    return `Changes of ${name} go to the topics of its partitions, so its own topic gets at most ` +
      `a snapshot. Capture only the partitions, or ${fix}`;
  }
}

function identityWarning(table: CatalogTable): FormatWarning {
  const [lacks, fix] = table.identityClause === "NOTHING"
    ? ["has REPLICA IDENTITY NOTHING", "Run"]
    : ["has no primary key or replica identity", "Add a primary key, or run"];
  const message = `The table ${qualifiedName(table)} ${lacks}, so PostgreSQL will reject each ` +
    `UPDATE and DELETE on it once it is published. ${fix}: ` +
    `ALTER TABLE ${quoted(table)} REPLICA IDENTITY FULL`;
  return { key: "publication.autocreate.mode", message };
}

function generatedIdentityWarning(
  table: CatalogTable,
  publication: Publication | null,
): FormatWarning[] {
  const column = table.columns.find(({ name, isGenerated, isVirtual }) =>
    isGenerated && (isVirtual || !publication?.hasGeneratedColumns) &&
    (table.identityColumns?.includes(name) ?? true)
  );
  if (column === undefined) return [];
  const fix = column.isVirtual
    ? "Use the primary key as the replica identity."
    : "Use a publication with publish_generated_columns = stored.";
  const message = `The replica identity of ${qualifiedName(table)} has the generated column ` +
    `${column.name}, so PostgreSQL will reject each UPDATE and DELETE on the table once it is ` +
    `published. ${fix}`;
  return [{ key: "publication.autocreate.mode", message }];
}

/** Applies `replica.identity.autoset.values`. The key approximates `DEFAULT` and `USING INDEX`. */
function withIdentity(table: CatalogTable, clause: string | null): CatalogTable {
  if (clause === null || clause === table.identityClause) return table;
  const identityColumns = clause === "FULL" ? null : clause === "NOTHING" ? [] : table.keyColumns;
  return { ...table, identityClause: clause, identityColumns };
}

/** `publication` is null if the task has yet to create it. */
export async function publicationWarnings(
  connection: PostgresConnection,
  config: SourceConfig,
  server: ServerInfo,
  publication: Publication | null,
  tables: readonly ListedTable[],
): Promise<FormatWarning[]> {
  const operations = [...OPERATION_NAMES.keys()].filter((op) =>
    publication?.operations[op] ?? publishedOperations(config).includes(op)
  );
  const omitted = [...OPERATION_NAMES]
    .filter(([op]) => !operations.includes(op) && !config["skipped.operations"].has(op))
    .map(([, op]) => `The publication ${config["publication.name"]} omits each ${op}.`);
  const coverage = new Coverage(config, publication, tables);
  const gaps = tables.filter((table) => isCaptured(config, table))
    .flatMap((table) => coverage.findGap(table) ?? []);
  const warnings = [...omitted, ...gaps].map((message) => ({ key: "publication.name", message }));
  if (!operations.includes("u") && !operations.includes("d")) return warnings;
  const withRows = [...coverage.members].filter((table) => !table.isPartitioned);
  const blocked = (await describeTables(connection, withRows)).flatMap((current) => {
    const table = withIdentity(current, configuredIdentity(config, current));
    if (table.identityColumns?.length === 0) return [identityWarning(table)];
    if (server.version < GENERATED_COLUMNS_SINCE_VERSION) return [];
    return generatedIdentityWarning(table, publication);
  });
  return [...warnings, ...blocked];
}

/** Finds patterns that match no table, and tables that share a topic. */
export function filterWarnings(
  config: SourceConfig,
  tables: readonly ListedTable[],
): FormatWarning[] {
  const captured = tables.filter((table) => isCaptured(config, table));
  const names = captured.map(qualifiedName);
  const unmatched = captured.length === 0
    ? ["No table matches the filters. Patterns of tables have the form schema.table."]
    : config["table.include.list"].filter((pattern) => !names.some((n) => pattern.matches(n)))
      .map(({ source }) => `No captured table matches ${source}.`);
  const shared = [...Map.groupBy(captured, (table) => tableTopic(config, table))]
    .filter(([, sharing]) => sharing.length > 1)
    .map(([topic, [first, second]]) =>
      `The tables ${qualifiedName(first)} and ${qualifiedName(second)} share the topic ${topic}, ` +
      "because topic names have only ASCII letters, digits, dots, hyphens and underscores. " +
      "Capture them with separate connectors."
    );
  return [...unmatched, ...shared].map((message) => ({ key: "table.include.list", message }));
}

/** Replaces the excess warnings of each key by their number. */
export function limitWarnings(warnings: readonly FormatWarning[]): FormatWarning[] {
  return [...Map.groupBy(warnings, ({ key }) => key)].flatMap(([key, all]) => {
    const omitted = all.length - WARNINGS_PER_KEY_MAX;
    if (omitted <= 0) return all;
    return [...all.slice(0, WARNINGS_PER_KEY_MAX), {
      key,
      message: `Further warnings: ${omitted}.`,
    }];
  });
}
