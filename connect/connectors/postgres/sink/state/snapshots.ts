/**
 * Replaces a table's rows when its source repeats a snapshot (ADR 50). The snapshot starts with a marker
 * in every partition. The first marker that any task reads empties the table, and from then on the
 * records before the other markers are superseded.
 */
import { z } from "zod";
import { parsePlainJson } from "../../../../../lib/text/plain_json.ts";
import type { SinkRecord } from "../../../../data/record.ts";
import { hasSnapshotStart, retainsRows } from "../../../../data/snapshot_start.ts";
import { quoteIdentifier } from "../../connection.ts";
import type { Change } from "../changes.ts";
import { foreignKeyProblem } from "../order.ts";
import { problemError, problemOf, snapshotAdvice, sourceField, sqlRemedy } from "../problems.ts";
import { checkPolicies } from "../schema/target_checks.ts";
import type { SinkSession } from "../session.ts";
import { isDataError, isForeignKeyViolation } from "../sql_errors.ts";
import { hasRows, readTable, type Table, tableSql } from "../table.ts";
import { beginShared, withLock } from "../transaction.ts";

const ENTRY = "snapshot";

/**
 * A record that is this much newer than the first marker is never superseded. Its partition may have
 * no marker, because it was added later, or because retention has deleted the marker.
 */
const CLOCK_SKEW_MS_MAX = 5_000;

/** Only one partition has a table's last row, and an unwrapped record does not identify it. */
const REFILL_IDLE_MS_MAX = 10_000;

const SNAPSHOT = z.object({
  id: z.string(),
  topic: z.string(),
  timestamp: z.number().nullable(),
  replacesRows: z.boolean(),
  /** The offset of the marker, for each partition that has reached it. */
  offsets: z.record(z.string(), z.int()),
});

type Snapshot = z.infer<typeof SNAPSHOT>;

function isSuperseded({ origin, timestamp }: SinkRecord, snapshot: Snapshot | null): boolean {
  if (!snapshot?.replacesRows || snapshot.topic !== origin.topic) return false;
  return origin.offset < (snapshot.offsets[origin.partition] ?? Infinity) &&
    (timestamp ?? 0) <= (snapshot.timestamp ?? Infinity) + CLOCK_SKEW_MS_MAX;
}

function isNew({ snapshotId, record: { origin } }: Change, snapshot: Snapshot | null): boolean {
  if (snapshotId === null) return false;
  if (snapshot === null || snapshotId > snapshot.id) return true;
  return snapshotId === snapshot.id && origin.topic === snapshot.topic &&
    snapshot.offsets[origin.partition] === undefined;
}

const lastParts = (topic: string, count: number): string =>
  topic.split(".").slice(-count).join(".");

/** Why a snapshot must not replace a table's rows. */
interface Obstacle {
  readonly reason: string;
  readonly remedy: string;
}

/** Whether the topic starts with its source's `topic.prefix`. Several sources can be routed to any other topic. */
function hasSourcePrefix(record: SinkRecord): boolean {
  const prefix = sourceField(record, "name") ??
    record.headers.find(({ key }) => key === "__debezium.context.connectorLogicalName")?.value;
  if (prefix === undefined) return sourceField(record, "table") !== null;
  return record.origin.topic.startsWith(`${prefix}.`);
}

export class Snapshots {
  /** The topics that have been assigned to this task. */
  readonly topics = new Set<string>();
  /** The topic of each table name, or null if it has several. */
  private readonly feeders = new Map<string, string | null>();
  /** The snapshots by which the current batch was filtered, by table name. */
  private readonly current = new Map<string, Snapshot | null>();
  /** The time of the last batch of each table that is being refilled. */
  private readonly refills = new Map<string, number>();
  private readonly lock: string;

  constructor(private readonly session: SinkSession) {
    this.lock = `snapshots of ${session.context.connectorName}`;
  }

  /** Applies the markers, and returns the changes that remain to be written. */
  async apply(changes: readonly Change[]): Promise<Change[]> {
    const { current, feeders } = this;
    current.clear();
    for (const { tableName, record: { origin: { topic } } } of changes) {
      if (feeders.get(tableName) !== topic) {
        feeders.set(tableName, feeders.has(tableName) ? null : topic);
      }
      if (!current.has(tableName)) current.set(tableName, this.stored(tableName));
    }
    for (const change of changes) {
      if (!isNew(change, current.get(change.tableName)!) || !await this.hasState(change)) continue;
      const followsRows = changes.slice(0, changes.indexOf(change)).some((each) =>
        each.kind === "write" && each.tableName === change.tableName
      );
      await withLock(this.session.database, this.lock, () => this.reach(change, followsRows));
      current.set(change.tableName, this.stored(change.tableName));
    }
    for (const name of current.keys()) {
      this.trackRefill(changes.findLast(({ tableName }) => tableName === name)!);
    }
    return changes.filter(({ kind, snapshotId, record, tableName }) =>
      (kind === "write" || snapshotId === null) &&
      !isSuperseded(record, current.get(tableName)!)
    );
  }

  /** Starts the batch's transaction. Returns false if another task has started a snapshot since `apply`. */
  async begin(): Promise<boolean> {
    await beginShared(this.session.database, this.lock);
    await this.session.state.load();
    return this.current.entries().every(([name, used]) => this.stored(name)?.id === used?.id);
  }

  reportRefills(): void {
    const { refills, session: { context } } = this;
    const since = context.clock.monotonic() - REFILL_IDLE_MS_MAX;
    for (const [name, time] of refills) if (time < since) refills.delete(name);
    const activity = `Refilling ${[...refills.keys()].join(", ")} from a snapshot.`;
    context.report(refills.size === 0 ? {} : { activity });
  }

  private trackRefill({ tableName, kind, record, snapshotId }: Change): void {
    const snapshot = this.current.get(tableName)!;
    const isLast = kind === "write"
      ? sourceField(record, "snapshot")?.startsWith("last")
      : hasSnapshotStart(record);
    const expectsRows = snapshot?.replacesRows && snapshotId !== null && !isLast;
    if (expectsRows || isSuperseded(record, snapshot)) {
      this.refills.set(tableName, this.session.context.clock.monotonic());
    } else this.refills.delete(tableName);
  }

  private get removesRows(): boolean {
    const { deletes, truncates, insertMode, snapshotReplacesRows } = this.session.settings;
    if (snapshotReplacesRows === false || insertMode === "update") return false;
    return deletes === "apply" || (truncates === "apply" && snapshotReplacesRows === true);
  }

  private stored(tableName: string): Snapshot | null {
    const value = this.session.state.get(tableSql(tableName, this.session.settings), ENTRY);
    return value === undefined ? null : SNAPSHOT.parse(parsePlainJson(value));
  }

  private async hasState({ record }: Change): Promise<boolean> {
    const { state, settings: { connection: { user } } } = this.session;
    if (!this.removesRows || await state.create()) return state.exists;
    const schema = quoteIdentifier(`takhin_${user}`);
    throw problemError(record, {
      code: "state_table_missing",
      cause: "The sink needs a table to track the snapshot, but its role cannot create one",
      remedy: sqlRemedy(
        `CREATE SCHEMA ${schema}; GRANT ALL ON SCHEMA ${schema} TO ${quoteIdentifier(user)}`,
      ),
    });
  }

  private async reach(change: Change, followsRows: boolean): Promise<void> {
    const { state, settings, differences } = this.session;
    const { origin: { topic, partition, offset }, timestamp } = change.record;
    const target = tableSql(change.tableName, settings);
    await state.load();
    let snapshot = this.stored(change.tableName);
    if (!isNew(change, snapshot)) return;
    if (snapshot === null || snapshot.id !== change.snapshotId) {
      await differences.remove((old, table) => table === target && !old.wrongExpression);
      const replacesRows = this.removesRows && !retainsRows(change.record) &&
        await this.empty(change, target, followsRows);
      snapshot = { id: change.snapshotId!, topic, timestamp, replacesRows, offsets: {} };
    }
    snapshot.offsets[partition] = offset;
    await state.set({ target, name: ENTRY, value: JSON.stringify(snapshot) });
  }

  /** Returns false if the rows must stay, because the snapshot might not restore all of them. */
  private async empty(change: Change, target: string, followsRows: boolean): Promise<boolean> {
    const { database, differences } = this.session;
    const table = await readTable(database, target);
    const isFilled = table !== null && await hasRows(database, table);
    const obstacle = await this.findObstacle(change, target, isFilled);
    if (obstacle === null) {
      if (table !== null) await checkPolicies(change.record, table, this.session);
      if (isFilled) await this.deleteRows(change.record, table);
      return true;
    }
    if (!isFilled && !followsRows) return false;
    const problem = problemOf(change.record, {
      code: "stale_rows",
      cause: `The snapshot did not remove deleted rows from ${target}, because ${obstacle.reason}`,
      remedy: obstacle.remedy,
    });
    await differences.add({ target }, problem);
    return false;
  }

  private async findObstacle(
    change: Change,
    target: string,
    isFilled: boolean,
  ): Promise<Obstacle | null> {
    const { record, record: { origin: { topic } } } = change;
    const { hasOnePartition, settings } = this.session;
    const snapshot = snapshotAdvice(record);
    const remedy = "If only captured tables are written to it, and while they are idle, run " +
      `\`DELETE FROM ${target}\` in the target database, and then ${snapshot}, with a --table for each of them`;
    if (sourceField(record, "table") === null && !await hasOnePartition(topic)) {
      return {
        reason: "its records are unwrapped, and their topic has several partitions",
        remedy,
      };
    }
    if (!this.hasOneSource(change)) {
      return { reason: "other source tables may be written to it", remedy };
    }
    const isNamedAfterTopic = settings.tableFormat.includes("${topic}") && record.topic === topic;
    const isExclusive = hasSourcePrefix(record) && (isNamedAfterTopic || !isFilled);
    if (!isExclusive && !settings.snapshotReplacesRows && settings.truncates !== "apply") {
      return {
        reason: "another connector or application may also write to it",
        remedy: `If none does, set \`snapshot.replace.rows=true\`, and run ${snapshot}`,
      };
    }
    if (change.kind === "truncate" || hasSnapshotStart(record)) return null;
    return {
      reason: "the sink did not receive the start of the snapshot",
      remedy:
        `Run ${snapshot}. Alternatively, if a transform drops its first record, empty the table before that`,
    };
  }

  private async deleteRows(record: SinkRecord, table: Table): Promise<void> {
    const cascade = table.cascades.find(({ onDelete, isSelf }) => onDelete && !isSelf);
    if (cascade !== undefined) throw foreignKeyProblem(record, table, cascade.name);
    // A table that inherits from this one has a separate topic.
    const rows = table.isPartitioned ? table.sql : `ONLY ${table.sql}`;
    try {
      // TRUNCATE would need another privilege, and rejects a table that a foreign key refers to.
      await this.session.database.query(`SET CONSTRAINTS ALL IMMEDIATE; DELETE FROM ${rows}`);
    } catch (error) {
      if (!isDataError(error) || !isForeignKeyViolation(error)) throw error;
      throw foreignKeyProblem(record, table, error.constraint);
    }
  }

  /** Whether the names show that no other source table is routed to the target table. */
  private hasOneSource({ record, tableName }: Change): boolean {
    const { tableFormat, topics } = this.session.settings;
    const { topic } = record.origin;
    if (this.feeders.get(tableName) === null) return false;
    const table = (sourceField(record, "table") ?? lastParts(topic, 1)).replace(/[^\w.-]/g, "_");
    const hasTable = tableFormat.includes("${source.table}");
    const hasSchema = tableFormat.includes("${source.schema}");
    const hasTopic = tableFormat.includes("${topic}");
    if (!hasTable && !topic.endsWith(table)) return false;
    if (topics?.length === 1 || (hasTopic && record.topic === topic)) return true;
    if (hasTable && /\$\{source\.(?:db|name)\}/.test(tableFormat) && hasSchema) return true;
    const routedParts = hasTopic && topic.endsWith(record.topic)
      ? record.topic.split(".").length
      : 1;
    const parts = hasSchema ? 2 : routedParts;
    const hasNamesake = [...this.topics, ...topics ?? []]
      .some((other) => other !== topic && lastParts(other, parts) === lastParts(topic, parts));
    return !hasNamesake && (hasTable || (hasTopic && record.topic.endsWith(table)));
  }
}
