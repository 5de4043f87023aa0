/** Finds the changes that the topics will lack, and the writes that publishing a table will block. */
import type { TaskProblem } from "../../../data/task_problem.ts";
import { type PostgresConnection, quoteIdentifier } from "../connection.ts";
import { withoutSalt } from "./config/column_rules.ts";
import {
  isCaptured,
  qualifiedName,
  type SourceConfig,
  type TableName,
} from "./config/source_config.ts";
import {
  type CatalogColumn,
  type CatalogTable,
  describeTables,
  type ListedTable,
} from "./database/catalog.ts";
import type { ServerInfo } from "./database/database.ts";
import {
  configuredIdentity,
  findBlockingColumn,
  findPublishable,
  lacksIdentity,
  OPERATION_NAMES,
  type Publication,
  publishedOperations,
} from "./database/publication.ts";
import { TableTree } from "./database/table_tree.ts";
import type { FormatWarning } from "./events/table_format.ts";
import { tableTopic } from "./events/topics.ts";

const WARNINGS_PER_KEY_MAX = 10;

const quoted = ({ schema, name }: ListedTable | CatalogTable) => quoteIdentifier(schema, name);

/** A warning for validation, and the same as a running task's problem. */
export interface Finding extends FormatWarning {
  readonly problem: TaskProblem;
}

export const NOT_PUBLISHED = "table_not_published";
/** The changes are captured, but not in the topic that has the table's snapshot. */
export const IN_OTHER_TOPIC = "changes_in_other_topic";

function finding(
  key: string,
  code: string,
  table: TableName | null,
  cause: string,
  remedy: string,
): Finding {
  return {
    key,
    message: `${cause} ${remedy.replace(/ `(.*)`\.$/s, ": $1")}`,
    problem: { code, table: table && qualifiedName(table), cause, remedy },
  };
}

const gap = (code: string, table: TableName | null, cause: string, remedy: string): Finding =>
  finding("publication.name", code, table, cause, remedy);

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
      if (mode === "filtered" && !config["follow.migrations"]) {
        return table.isLogged && isCaptured(config, table);
      }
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

  /** Returns the partitioned table whose replica identity a captured partition should have. */
  rootOf(table: ListedTable): ListedTable | undefined {
    const source = this.streamedAs(table);
    if (source === null || !isCaptured(this.config, source)) return undefined;
    return source === table ? this.tree.partitionAncestors(table).at(-1) : source;
  }

  /** Returns why a captured table's topic will lack changes, or null if it gets all of them. */
  findGap(table: ListedTable, keyless?: CatalogTable): Finding | null {
    const name = qualifiedName(table);
    if (table.isPartitioned && !this.isViaRoot) return this.findPartitionGap(table);
    if (!table.isLogged) {
      const cause = `The table ${name} is unlogged, so its changes cannot be captured.`;
      return gap(NOT_PUBLISHED, table, cause, `Run \`ALTER TABLE ${quoted(table)} SET LOGGED\`.`);
    }
    const source = this.streamedAs(table);
    if (source === null) {
      const publication = this.config["publication.name"];
      const cause =
        `The publication ${publication} omits ${name}, so its changes are not captured.`;
      const sql = `ALTER PUBLICATION ${quoteIdentifier(publication)} ADD TABLE ${quoted(table)}`;
      return gap(
        NOT_PUBLISHED,
        table,
        cause,
        keyless ? keyRemedy(keyless, table) : `Run \`${sql}\`.`,
      );
    }
    if (source !== table) {
      if (isCaptured(this.config, source)) return null;
      const cause = `Changes of the partition ${name} are published as changes of ${
        qualifiedName(source)
      }.`;
      return gap(
        "parent_not_captured",
        table,
        cause,
        "Capture that table instead of its partitions.",
      );
    }
    const child = table.isPartitioned ? undefined : this.findUncaptured(table);
    if (child === undefined) return null;
    const cause =
      `The table ${qualifiedName(child)} inherits from ${name} but is not captured, so a ` +
      `snapshot of ${name} has its rows, and the stream lacks their changes.`;
    return gap("child_not_captured", table, cause, "Capture both tables.");
  }

  private findUncaptured(parent: ListedTable): ListedTable | undefined {
    return this.tree.descendants(parent)
      .find((table) => !table.isPartitioned && !isCaptured(this.config, table));
  }

  private findPartitionGap(table: ListedTable): Finding {
    const name = qualifiedName(table);
    const fix = this.publication === null
      ? "set publish.via.partition.root=true"
      : `run \`ALTER PUBLICATION ${quoteIdentifier(this.config["publication.name"])} ` +
        "SET (publish_via_partition_root)`.";
    const partition = this.findUncaptured(table);
    if (partition !== undefined) {
      const cause = `Changes of ${name} are published under the names of its partitions, and the ` +
        `partition ${qualifiedName(partition)} is not captured.`;
      return gap(NOT_PUBLISHED, table, cause, `Capture the partitions, or ${fix}`);
    }
    const cause =
      `Changes of ${name} go to the topics of its partitions, so its own topic gets at most a snapshot.`;
    return gap(IN_OTHER_TOPIC, table, cause, `Capture only the partitions, or ${fix}`);
  }
}

/** A new column works even if the table has duplicate rows, as a join table may. */
function keyRemedy({ identityClause }: CatalogTable, table: ListedTable): string {
  const alter = `ALTER TABLE ${quoted(table)}`;
  const fix = identityClause === "NOTHING"
    ? `Run \`${alter} REPLICA IDENTITY DEFAULT\``
    : table.isPartitioned || table.parents.length > 0
    ? "Give it a primary key"
    : `Give it a primary key, as with \`${alter} ADD row_id bigint GENERATED BY DEFAULT AS IDENTITY PRIMARY KEY\``;
  return `${fix}, or add it to table.exclude.list. Publishing it as it is would block its updates.`;
}

function identityWarning(table: CatalogTable): Finding {
  const [lacks, fix] = table.identityClause === "NOTHING"
    ? ["has REPLICA IDENTITY NOTHING", "Run"]
    : ["has no primary key or replica identity", "Add a primary key, or run"];
  const cause = `The table ${qualifiedName(table)} ${lacks}, so PostgreSQL will reject each ` +
    "UPDATE and DELETE on it once it is published.";
  const remedy = `${fix} \`ALTER TABLE ${quoted(table)} REPLICA IDENTITY FULL\`.`;
  return finding("publication.autocreate.mode", "writes_blocked", table, cause, remedy);
}

function generatedIdentityWarning(
  table: CatalogTable,
  column?: CatalogColumn,
): Finding[] {
  if (column === undefined) return [];
  const fix = column.isVirtual
    ? "Use the primary key as the replica identity."
    : "Use a publication with publish_generated_columns = stored.";
  const cause = `The replica identity of ${qualifiedName(table)} has the generated column ` +
    `${column.name}, so PostgreSQL will reject each UPDATE and DELETE on the table once it is ` +
    "published.";
  return [finding("publication.autocreate.mode", "writes_blocked", table, cause, fix)];
}

/** PostgreSQL logs old rows by the identity of the partition, which does not inherit that of its root. */
function partitionIdentityWarning(
  table: CatalogTable,
  root: CatalogTable | undefined,
  blocking: CatalogColumn | undefined,
): Finding[] {
  const logged = table.identityColumns;
  if (root === undefined || logged === null) return [];
  if (root.identityColumns?.every((name) => logged.includes(name))) return [];
  const cause = `The partition ${qualifiedName(table)} has a weaker replica identity than ` +
    `${qualifiedName(root)}, so its changes lack old values and unchanged large (TOAST) values.`;
  const first = blocking === undefined
    ? "Run"
    : `Publish or drop the generated column ${blocking.name}, which would block updates. Then run`;
  const remedy = `${first} \`ALTER TABLE ${quoted(table)} REPLICA IDENTITY FULL\`.`;
  return [finding("replica.identity.autoset.values", "partition_identity", table, cause, remedy)];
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
): Promise<Finding[]> {
  const operations = [...OPERATION_NAMES.keys()].filter((op) =>
    publication?.operations[op] ?? publishedOperations(config).includes(op)
  );
  const name = config["publication.name"];
  const wanted = [...OPERATION_NAMES].filter(([op]) =>
    operations.includes(op) || !config["skipped.operations"].has(op)
  );
  const remedy = `Run \`ALTER PUBLICATION ${quoteIdentifier(name)} SET (publish = '${
    wanted.map(([, op]) => op)
  }')\`.`;
  const omitted = wanted.filter(([op]) => !operations.includes(op))
    .map(([, op]) =>
      gap("operation_not_published", null, `The publication ${name} omits each ${op}.`, remedy)
    );
  const coverage = new Coverage(config, publication, tables);
  const publishable = new Set(
    config["follow.migrations"]
      ? await findPublishable(connection, config, server, publication, tables)
      : [],
  );
  const captured = tables.filter((table) => isCaptured(config, table) && !publishable.has(table));
  const unpublished = await describeTables(
    connection,
    captured.filter((table) => !coverage.members.has(table)),
  );
  const keyless = new Map(unpublished.filter(lacksIdentity).map((table) => [table.oid, table]));
  const gaps = captured.flatMap((table) => coverage.findGap(table, keyless.get(table.oid)) ?? []);
  const warnings = [...omitted, ...gaps];
  if (!operations.includes("u") && !operations.includes("d")) return warnings;
  const withRows = [...coverage.members].filter((table) => !table.isPartitioned);
  const roots = withRows.flatMap((table) => coverage.rootOf(table) ?? []);
  const described = new Map<number | undefined, CatalogTable>(
    (await describeTables(connection, [...withRows, ...new Set(roots)]))
      .map((table) => [table.oid, withIdentity(table, configuredIdentity(config, table))]),
  );
  const blocked = withRows.flatMap((listed) => {
    const [table, root] = [listed, coverage.rootOf(listed)].map((each) => described.get(each?.oid));
    if (table === undefined) return [];
    if (lacksIdentity(table)) return [identityWarning(table)];
    const blockingIfFull = findBlockingColumn(withIdentity(table, "FULL"), server, publication);
    return [
      ...generatedIdentityWarning(table, findBlockingColumn(table, server, publication)),
      ...partitionIdentityWarning(table, root, blockingIfFull),
    ];
  });
  return [...warnings, ...blocked];
}

/** Finds patterns that match no table, and tables that share a topic. */
export function filterWarnings(
  config: SourceConfig,
  tables: readonly ListedTable[],
): Finding[] {
  const key = "table.include.list";
  const captured = tables.filter((table) => isCaptured(config, table));
  const names = captured.map(qualifiedName);
  const notFound = (cause: string, remedy: string): Finding =>
    finding(key, "table_not_found", null, cause, remedy);
  const unmatched = captured.length === 0
    ? [notFound("No table matches the filters.", "Patterns of tables have the form schema.table.")]
    : config[key].filter((pattern) => !names.some((n) => pattern.matches(n)))
      .map(({ source }) =>
        notFound(`No captured table matches ${source}.`, `Create the table, or correct ${key}.`)
      );
  const shared = [...Map.groupBy(captured, (table) => tableTopic(config, table))]
    .filter(([, sharing]) => sharing.length > 1)
    .map(([topic, [first, second]]) => {
      const cause =
        `The tables ${qualifiedName(first)} and ${
          qualifiedName(second)
        } share the topic ${topic}, ` +
        "because topic names have only ASCII letters, digits, dots, hyphens and underscores.";
      return finding(key, "topic_shared", second, cause, "Capture them with separate connectors.");
    });
  return [...unmatched, ...shared];
}

/** Finds the patterns that hide no column, as after a typo or a rename. */
export function columnRuleWarnings(
  config: SourceConfig,
  captured: readonly CatalogTable[],
): Finding[] {
  const names = captured.flatMap((table) =>
    table.columns.map(({ name }) => `${qualifiedName(table)}.${name}`)
  );
  const excluded = "column.exclude.list";
  return [{ key: excluded, columns: config[excluded] }, ...config.columnRules].flatMap((
    { key, columns },
  ) =>
    columns.filter((pattern) => !names.some((name) => pattern.matches(name))).map(({ source }) => {
      const cause = `No captured column matches ${source} in ${
        withoutSalt(key)
      }, so it hides nothing.`;
      const remedy = "Correct or remove the pattern, which has the form schema.table.column.";
      return finding(excluded, "column_not_found", null, cause, remedy);
    })
  );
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
