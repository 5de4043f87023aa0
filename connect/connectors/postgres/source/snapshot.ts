/** Reads the existing rows of the captured tables in one transaction. */
import { FatalError, RetriableError } from "../../../data/errors.ts";
import type { Header } from "../../../data/record.ts";
import { NEXT_TABLE_START, SNAPSHOT_START } from "../../../data/snapshot_start.ts";
import type { Struct } from "../../../data/value.ts";
import type { SourceBatch } from "../../../plugins/plugin.ts";
import {
  type PostgresConnection,
  PostgresError,
  quoteIdentifier,
  quoteLiteral,
} from "../connection.ts";
import { snapshotId } from "../snapshot_marker.ts";
import { isCaptured, qualifiedName, type SourceConfig } from "./config/source_config.ts";
import {
  type CatalogTable,
  describeTables,
  type ListedTable,
  listTables,
  loadTypes,
} from "./database/catalog.ts";
import { RESTORE_SEARCH_PATH } from "./database/database.ts";
import { findPublishedParts, withPublishedColumns } from "./database/publication.ts";
import { TableTree } from "./database/table_tree.ts";
import { currentTime, type EventOrigin } from "./events/event_writer.ts";
import type { SnapshotMarker } from "./events/schemas.ts";
import {
  definitionOf,
  type TableDefinition,
  type TableFormat,
  type Tuple,
} from "./events/table_format.ts";
import type { Position } from "./offset.ts";
import { snapshotRowLimit } from "./row_limit.ts";
import { BATCH_RECORDS_MAX, type Session } from "./session.ts";
import { generatedHeaders } from "./stream/streamed_table.ts";
import { INCOMPLETE, STALE_ROWS } from "./tables/migrations.ts";
import type { SelectedTables, SnapshotScope } from "./tables/snapshot_scope.ts";
import type { TableShape } from "./tables/table_shape.ts";

/** The table, one of its columns or its schema was dropped or renamed. */
const CHANGED_CONCURRENTLY = ["42P01", "42703", "3F000"];

/** Finds a locked table that was rewritten after the snapshot was taken, and would appear empty. */
const FIND_REWRITTEN = `
  SELECT c.relname FROM pg_class c JOIN pg_locks l ON l.relation = c.oid
  WHERE l.pid = pg_backend_pid() AND c.relkind = 'r' AND c.relfilenode <> '0'
    AND c.relfilenode <> pg_relation_filenode(c.oid) LIMIT 1`;

/** It is below `deadlock_timeout`, so that an automatic snapshot yields to a migration instead of aborting it. */
const LOCK_TIMEOUT_MS = 200;

const ESCAPES: Readonly<Record<string, string>> = {
  b: "\b",
  f: "\f",
  n: "\n",
  r: "\r",
  t: "\t",
  v: "\v",
};

interface SnapshotTable {
  readonly format: TableFormat;
  readonly select: string;
  /** Whether its rows replace the earlier records of its topic. */
  readonly isReplaced: boolean;
}

export interface SnapshotPoint {
  readonly lsn: bigint;
  readonly xid: bigint;
}

/** Starts the transaction, in the exported snapshot if there is one. */
export async function beginTransaction(
  connection: PostgresConnection,
  { name, lsn }: { readonly name: string | null; readonly lsn: bigint },
): Promise<SnapshotPoint> {
  const { rows: [{ xid }] } = await connection.query(`
    BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY;
    ${name === null ? "" : `SET TRANSACTION SNAPSHOT ${quoteLiteral(name)};`}
    SET LOCAL jit = off;
    SELECT txid_snapshot_xmax(txid_current_snapshot()) AS xid`);
  return { lsn, xid: BigInt(xid!) };
}

/** Parses a line of `COPY`'s text format. */
function parseLine(line: string): Tuple {
  const fields: Tuple = line.split("\t");
  if (!line.includes("\\")) return fields;
  for (let i = 0; i < fields.length; i++) {
    const field = fields[i] as string;
    if (field === "\\N") fields[i] = null;
    else if (field.includes("\\")) fields[i] = field.replace(/\\(.)/gs, (_, c) => ESCAPES[c] ?? c);
  }
  return fields;
}

/** Sorts by the first matching pattern of `table.include.list`, and then by name. */
function inSnapshotOrder(tables: readonly CatalogTable[], config: SourceConfig): CatalogTable[] {
  const ranked = tables.map((table) => {
    const name = qualifiedName(table);
    return { table, name, rank: config["table.include.list"].findIndex((p) => p.matches(name)) };
  });
  return ranked.sort((a, b) => a.rank - b.rank || (a.name < b.name ? -1 : 1)).map(({ table }) =>
    table
  );
}

/** Columns that no record needs are not read, so the role needs no privilege on them. */
function selectStatement(
  table: TableDefinition,
  format: TableFormat,
  from: string,
): string {
  const needed = new Set([...format.keyColumns, ...format.valueColumns].map((c) => c.definition));
  const columns = table.columns.map((c) => needed.has(c) ? quoteIdentifier(c.name) : "NULL");
  return `SELECT ${columns.join(", ")} FROM ${from}`;
}

/** Returns the advice for a table whose `hidesRows` is set. */
export function rowSecurityProblem(
  table: CatalogTable,
  { "database.user": user }: SourceConfig,
): string {
  const role = quoteIdentifier(user);
  return `Row-level security may hide rows of ${qualifiedName(table)} from the snapshot. Run ` +
    `ALTER ROLE ${role} BYPASSRLS, or CREATE POLICY cdc ON ` +
    `${quoteIdentifier(table.schema, table.name)} FOR SELECT TO ${role} USING (true)`;
}

/**
 * Whether the tables that inherit from a table all have their own topics. Their rows would never be
 * updated in the parent's topic, and could replace its rows with the same key.
 */
function hasCapturedChildren(table: ListedTable, tree: TableTree, config: SourceConfig): boolean {
  const children = table.isPartitioned ? [] : tree.descendants(table);
  return children.length > 0 && children.every((child) => isCaptured(config, child));
}

/** Selects the rows and columns whose changes the stream will have. */
async function planTables(
  session: Session,
  connection: PostgresConnection,
  { read, replaced }: SelectedTables,
): Promise<SnapshotTable[]> {
  const { config, server } = session;
  const all = await listTables(connection);
  const tree = new TableTree(all);
  const listed = all.filter((table) => read.has(qualifiedName(table)));
  const parents = listed.filter((table) => hasCapturedChildren(table, tree, config));
  const parentOids = new Set(parents.map(({ oid }) => oid));
  const described = await describeTables(connection, listed);
  const parts = await findPublishedParts(connection, config, server);
  const resolveType = await loadTypes(connection, described.flatMap(({ columns }) => columns));
  return inSnapshotOrder(described, config).map((table) => {
    if (table.hidesRows) throw new FatalError(rowSecurityProblem(table, config));
    const part = parts.get(table.oid);
    const definition = definitionOf(withPublishedColumns(table, part), resolveType);
    const format = session.compile({ ...definition, headers: generatedHeaders(session, table) });
    const override = config.selectOverrides.get(format.qualifiedName);
    const only = parentOids.has(table.oid) ? "ONLY " : "";
    const where = part?.rowFilter ? ` WHERE ${part.rowFilter}` : "";
    const from = override
      ? `(${override}\n) AS selected`
      : only + quoteIdentifier(table.schema, table.name) + where;
    return {
      format,
      select: selectStatement(definition, format, from),
      isReplaced: replaced.has(format.qualifiedName),
    };
  });
}

async function lockTable(
  connection: PostgresConnection,
  table: SnapshotTable,
  isOverridden: boolean,
) {
  try {
    await connection.query(`${table.select} LIMIT 0`);
  } catch (error) {
    if (!(error instanceof PostgresError)) throw error;
    const message = `failed to snapshot ${table.format.qualifiedName}: ${error.message}`;
    const isRetriable = !isOverridden && CHANGED_CONCURRENTLY.includes(error.code);
    throw isRetriable ? new RetriableError(message) : new FatalError(message);
  }
}

export class Snapshot {
  /** The last row that was read. Its marker depends on whether and where another row follows. */
  private held: { table: TableFormat; tuple: Tuple; isFirstInTable: boolean } | null = null;
  /** The `source` field that all rows of the held table share, except the first and last. */
  private commonSource: Struct | null = null;
  /** The headers of the rows of each replaced table. */
  private readonly headers = new Map<TableFormat, readonly Header[]>();
  private id: string | undefined;
  private startHeader = SNAPSHOT_START;

  private constructor(
    private readonly session: Session,
    private readonly connection: PostgresConnection,
    private readonly groups: readonly (readonly SnapshotTable[])[],
    private readonly scope: SnapshotScope,
    private readonly shapes: readonly TableShape[],
    private readonly xid: bigint,
    private readonly lsn: bigint,
  ) {}

  /** Locks the tables against `TRUNCATE` and `ALTER TABLE`, which are not MVCC-safe. */
  static async prepare(
    session: Session,
    connection: PostgresConnection,
    { xid, lsn }: SnapshotPoint,
    scope: SnapshotScope,
    shapes: readonly TableShape[],
  ): Promise<Snapshot> {
    const { config } = session;
    if (scope.isAutomatic) await connection.query(`SET LOCAL lock_timeout = ${LOCK_TIMEOUT_MS}`);
    const tables = await planTables(session, connection, scope.select(shapes));
    await connection.query(RESTORE_SEARCH_PATH);
    for (const table of tables) {
      session.snapshotStep = `locking ${table.format.qualifiedName}`;
      await lockTable(connection, table, config.selectOverrides.has(table.format.qualifiedName));
    }
    const { rows: [rewritten] } = await connection.query(FIND_REWRITTEN);
    if (rewritten !== undefined) {
      throw new RetriableError(
        `the table ${rewritten.relname} was rewritten as the snapshot started`,
      );
    }
    // Replaced tables that share a topic are emptied together, so their rows are consecutive.
    const groups = Map.groupBy(tables, (each) => each.isReplaced ? scope.route(each.format) : each);
    return new Snapshot(session, connection, [...groups.values()], scope, shapes, xid, lsn);
  }

  /** The last batch has the last row, and the offset that marks the snapshot as complete. */
  async *read(start: Position): AsyncGenerator<SourceBatch, Position> {
    const { session } = this;
    const { lastCommitLsn } = start;
    const time = currentTime(session.context.clock);
    const origin = { time, xid: this.xid, lastCommitLsn, upstream: null, metadata: null };
    const pending = {
      lsn: this.lsn,
      lastCommitLsn,
      partial: null,
      isSnapshotPending: this.scope.isFull,
    };
    const tables = this.groups.flat();
    const groupsByFirst = new Map(this.groups.map((group) => [group[0].format, group]));
    for (const [i, { format, select, isReplaced }] of tables.entries()) {
      session.snapshotStep = `reading ${format.qualifiedName} (table ${i + 1} of ${tables.length})`;
      const group = groupsByFirst.get(format);
      if (isReplaced && group !== undefined) await this.writeMarkers(group, origin);
      const limit = snapshotRowLimit(session.config, format.qualifiedName);
      const copy = this.connection.copyOut(`COPY (${select}) TO STDOUT`, limit);
      const nameTable = (error: unknown) => {
        if (!(error instanceof PostgresError)) throw error;
        throw new FatalError(`failed to snapshot ${format.qualifiedName}: ${error.message}`);
      };
      for (let messages; (messages = await copy.read().catch(nameTable)) !== null;) {
        const { bytes, ends } = messages;
        for (let first = 0; first < ends.length; first += BATCH_RECORDS_MAX) {
          const last = Math.min(first + BATCH_RECORDS_MAX, ends.length) - 1;
          const text = bytes.toString("utf8", first === 0 ? 0 : ends[first - 1], ends[last] - 1);
          for (const line of text.split("\n")) this.hold(format, parseLine(line), origin);
          if (session.writer.count > 0) yield session.takeBatch(pending);
        }
      }
    }
    this.release("last", origin);
    const complete = { ...pending, isSnapshotPending: false };
    await this.connection.close();
    const names = new Set(tables.map(({ format }) => format.qualifiedName));
    for (const shape of this.shapes) {
      if (names.has(qualifiedName(shape))) session.ledger.completeSnapshot(shape);
    }
    for (const name of this.scope.stale) session.ledger.addGap(name, STALE_ROWS);
    yield { ...session.takeBatch(complete), completedSnapshots: this.scope.results() };
    return complete;
  }

  /** Sinks empty a table at its marker, so a topic's markers immediately precede its rows. */
  private async writeMarkers(group: readonly SnapshotTable[], origin: EventOrigin): Promise<void> {
    const { ledger, writer } = this.session;
    let hasRows = false;
    for (const { select } of group) {
      const probe = `SELECT FROM (${select}) AS r LIMIT 1`;
      hasRows ||= (await this.connection.query(probe)).rowCount > 0;
    }
    if (hasRows) {
      this.endTable(origin);
      this.startHeader = SNAPSHOT_START;
    }
    this.id ??= snapshotId(ledger.nextSnapshotMs());
    for (const { format } of group) {
      const source = writer.source(format, origin, this.lsn, "true");
      this.headers.set(format, writer.replaceTable(format, source, this.id, hasRows));
      ledger.addGap(format.qualifiedName, INCOMPLETE);
    }
  }

  private hold(table: TableFormat, tuple: Tuple, origin: EventOrigin): void {
    const { held, session: { writer } } = this;
    if (held === null || held.table !== table) {
      this.endTable(origin);
      this.held = { table, tuple, isFirstInTable: true };
      this.commonSource = writer.source(table, origin, this.lsn, "true");
      return;
    }
    if (held.isFirstInTable) {
      this.release(this.isFirstRow() ? "first" : "first_in_data_collection", origin);
    } else {
      writer.snapshotRow(table, held.tuple, this.commonSource!, this.headers.get(table));
    }
    held.tuple = tuple;
    held.isFirstInTable = false;
  }

  /** A row of another table must follow. */
  private endTable(origin: EventOrigin): void {
    this.release(this.isFirstRow() ? "first" : "last_in_data_collection", origin);
    this.held = null;
  }

  /** Whether the held row is the first one of the first table. */
  private isFirstRow(): boolean {
    return this.held !== null && this.held.isFirstInTable &&
      this.held.table === this.groups[0][0].format;
  }

  private release(marker: SnapshotMarker, origin: EventOrigin): void {
    if (this.held === null) return;
    const { table, tuple, isFirstInTable } = this.held;
    const { writer } = this.session;
    let headers = this.headers.get(table);
    if (headers && isFirstInTable) {
      headers = [...headers, this.startHeader];
      this.startHeader = NEXT_TABLE_START;
    }
    writer.snapshotRow(table, tuple, writer.source(table, origin, this.lsn, marker), headers);
  }
}
