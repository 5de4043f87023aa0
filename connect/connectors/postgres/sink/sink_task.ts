/** The task of the PostgreSQL sink. It writes each batch in one transaction, and buffers nothing. */
import { sleep } from "../../../../lib/async/clock.ts";
import { type DataError, FatalError, RetriableError } from "../../../data/errors.ts";
import type { SinkRecord } from "../../../data/record.ts";
import { TaskProblemError } from "../../../data/task_problem.ts";
import type {
  PluginContext,
  SinkPartition,
  SinkPosition,
  SinkTask,
  SinkTaskContext,
} from "../../../plugins/plugin.ts";
import {
  type ConnectionContext,
  PostgresConnection,
  PostgresError,
  quoteIdentifier,
} from "../connection.ts";
import { readTls } from "../tls_files.ts";
import { restartCommand, restoredEnd } from "../../../data/restore.ts";
import { BatchReader } from "./batch_reader.ts";
import { type BisectOptions, writeBisecting } from "./bisect.ts";
import { CommitNotes } from "./commit_notes.ts";
import type { SinkSettings } from "./config/settings.ts";
import { resolveKeyChanges } from "./key_changes.ts";
import { problemOf, snapshotAdvice, sqlRemedy } from "./problems.ts";
import type { RowChange } from "./rows.ts";
import type { SinkSession } from "./session.ts";
import { isTransient, UnavailableValueError } from "./sql_errors.ts";
import { Differences } from "./state/differences.ts";
import { Snapshots } from "./state/snapshots.ts";
import { StateTable } from "./state/state_table.ts";
import { StepWriter } from "./step_writer.ts";
import { violationProblem } from "./violations.ts";

const ATTEMPTS_MAX = 4;
const BACKOFF_MS = 50;

/** Offsets are committed after the rows, so a commit that a crash can undo would lose records. */
const DURABLE_COMMITS = `SELECT set_config('synchronous_commit', 'local', false)
  WHERE current_setting('synchronous_commit') = 'off'`;

/** The open transaction of a frozen task, or of a node that lost power, blocks the next task until it ends. */
const IDLE_LIMITS = `SET idle_in_transaction_session_timeout = '15s';
  SET tcp_keepalives_idle = 15; SET tcp_keepalives_interval = 5; SET tcp_keepalives_count = 3`;

/** A quota can delay the dead letters, which are written while the transaction is open. */
const DEAD_LETTER_IDLE_LIMIT = "SET LOCAL idle_in_transaction_session_timeout = '2min'";

const INSUFFICIENT_PRIVILEGE = "42501";

async function setReplicationRole(
  database: PostgresConnection,
  role: string,
  user: string,
): Promise<void> {
  const name = "session_replication_role";
  try {
    // Setting it needs a privilege even if the value stays the same.
    await database.query("SELECT set_config($1, $2, false) WHERE current_setting($1) <> $2", [
      name,
      role,
    ]);
  } catch (error) {
    if (!(error instanceof PostgresError) || error.code !== INSUFFICIENT_PRIVILEGE) throw error;
    throw new TaskProblemError({
      code: "replication_role_denied",
      table: null,
      cause: `The user ${user} may not set ${name}`,
      remedy: `${sqlRemedy(`GRANT SET ON PARAMETER ${name} TO ${quoteIdentifier(user)}`)}. ` +
        `Alternatively, before PostgreSQL 15, run \`ALTER ROLE ${
          quoteIdentifier(user)
        } SET ${name} = ${role}\``,
    });
  }
}

export async function connect(
  { connection, tls, searchPath, replicationRole }: SinkSettings,
  context: ConnectionContext & PluginContext,
): Promise<PostgresConnection> {
  const security = await readTls(connection.sslMode, tls, "connection.", context);
  const database = await PostgresConnection.open({ ...connection, ...security }, context);
  try {
    await database.query(`${DURABLE_COMMITS}; ${IDLE_LIMITS}`);
    const schemas = searchPath?.map((name) => quoteIdentifier(name)).join(", ");
    if (schemas !== undefined) await database.query(`SET search_path = ${schemas}`);
    if (replicationRole !== null) {
      await setReplicationRole(database, replicationRole, connection.user);
    }
    return database;
  } catch (error) {
    await database.close();
    throw error;
  }
}

export class PostgresSinkTask implements SinkTask {
  private readonly partitionCounts = new Map<string, number>();
  private readonly session: SinkSession;
  private readonly snapshots: Snapshots;
  private readonly reader: BatchReader;
  private readonly writer: StepWriter;
  private readonly notes: CommitNotes;

  private constructor(
    private readonly database: PostgresConnection,
    private readonly auxiliary: PostgresConnection,
    private readonly settings: SinkSettings,
    private readonly context: SinkTaskContext,
  ) {
    const state = new StateTable(database, context.connectorName);
    const differences = new Differences(database, state, context);
    const hasOnePartition = (topic: string) => this.hasOnePartition(topic);
    this.session = { database, settings, context, state, differences, hasOnePartition };
    this.snapshots = new Snapshots(this.session);
    this.reader = new BatchReader(this.session, this.snapshots);
    this.writer = new StepWriter(database, settings);
    this.notes = new CommitNotes(database, auxiliary, context);
  }

  static async open(settings: SinkSettings, context: SinkTaskContext): Promise<PostgresSinkTask> {
    const database = await connect(settings, context);
    try {
      return new PostgresSinkTask(database, await connect(settings, context), settings, context);
    } catch (error) {
      await database.close();
      throw error;
    }
  }

  assigned(positions: readonly SinkPosition[]): Promise<void> {
    for (const position of positions) checkRestoredPosition(position, this.settings, this.context);
    for (const { topic } of positions) this.snapshots.topics.add(topic);
    return this.notes.assigned(positions);
  }

  revoked(partitions: readonly SinkPartition[]): void {
    this.notes.revoked(partitions);
  }

  async put(records: readonly SinkRecord[]): Promise<void> {
    await this.writeWithRetries(this.notes.unwritten(records));
    this.notes.delivered(records);
    await this.session.differences.report();
  }

  async flush(isForced = false): Promise<readonly SinkPosition[]> {
    if (!isForced && !this.session.differences.isEmpty) await this.refreshProblems();
    return this.notes.positions;
  }

  async close(): Promise<void> {
    await Promise.all([this.database.close(), this.auxiliary.close()]);
  }

  /** An operator or another task can resolve a problem while this task receives no records. */
  private async refreshProblems(): Promise<void> {
    try {
      await this.session.state.load();
      await this.session.differences.report();
    } catch (error) {
      // A task that is stopping has closed its connections, but must still commit its offsets.
      if (!(error instanceof RetriableError && this.context.signal.aborted)) throw error;
    }
  }

  private reportSkipped({ row: { table, record }, message }: UnavailableValueError): Promise<void> {
    const cause = `The sink skipped a change, because it ${message}`;
    const remedy = `Run ${snapshotAdvice(record)}`;
    const problem = problemOf(record, { code: "value_unavailable", cause, remedy });
    return this.session.differences.add(table, problem);
  }

  private async hasOnePartition(topic: string): Promise<boolean> {
    const counts = this.partitionCounts;
    if (!counts.has(topic)) counts.set(topic, await this.context.partitionCount(topic));
    return counts.get(topic) === 1;
  }

  private async writeWithRetries(records: readonly SinkRecord[]): Promise<void> {
    for (let attempt = 1;; attempt++) {
      try {
        if (await this.write(records)) return;
      } catch (error) {
        if (!isTransient(error) || attempt >= ATTEMPTS_MAX) throw error;
      }
      await this.database.query("ROLLBACK");
      await sleep(this.context.clock, BACKOFF_MS * attempt);
    }
  }

  /**
   * If a bad record stops the task, no row of the batch is committed, so a restart repeats none. Returns
   * false if the batch must be read again, because another task has started a snapshot.
   */
  private async write(records: readonly SinkRecord[]): Promise<boolean> {
    const { database, writer, context, settings, session, settings: { insertMode } } = this;
    const { hasOnePartition } = session;
    const canReport = settings.reportsUnavailable && await session.state.create();
    const errors = new Map<SinkRecord, DataError>();
    const onBadRecord: BisectOptions["onBadRecord"] = async (record, error) => {
      if (canReport && error instanceof UnavailableValueError) await this.reportSkipped(error);
      else if (context.toleratesErrors) errors.set(record, error);
      else await context.reject(record, error);
    };
    const diagnose = (row: RowChange, error: PostgresError) =>
      violationProblem(row, error, session);
    this.partitionCounts.clear();
    const { rows, stop } = await this.reader.read(records, onBadRecord);
    const written = stop === null ? records : records.slice(0, records.indexOf(stop.record));
    const changes = await resolveKeyChanges(rows, { settings, hasOnePartition, onBadRecord });
    if (changes.length > 0) {
      if (!await this.snapshots.begin()) return false;
      await writeBisecting(changes, { database, writer, insertMode, diagnose, onBadRecord });
      if (errors.size > 0) await database.query(DEAD_LETTER_IDLE_LIMIT);
    }
    // A committed batch is not delivered again, so its dead letters must be written first.
    const bad = written.filter((record) => errors.has(record));
    await Promise.all(bad.map((record) => context.reject(record, errors.get(record)!)));
    if (changes.length > 0) await this.notes.commit(written);
    if (stop !== null) throw stop.error;
    return true;
  }
}

/**
 * Stops a restored sink whose writes are not safe to repeat, until an operator has checked its tables.
 * Throws `FatalError`.
 */
function checkRestoredPosition(
  position: SinkPosition,
  { keyMode, insertMode, keyNames }: SinkSettings,
  { restore, connectorName }: SinkTaskContext,
): void {
  if (restore === undefined || restore.isConfirmed) return;
  const name = `${position.topic}-${position.partition}`;
  const start = Math.max(0, position.offset);
  const end = restoredEnd(restore, position);
  const restart = restartCommand(connectorName);
  if (keyMode === "kafka") {
    throw new FatalError(
      `After the restore, new records of ${name} reuse the offsets from ${end}, and with ` +
        `${keyNames.keyMode}=kafka they would collide with the rows of lost records. Change ` +
        `${keyNames.tableFormat}, or move each partition's rows from the connector's offset on to ` +
        `another table and run ${restart}.`,
    );
  }
  if (insertMode === "insert" && start < end) {
    throw new FatalError(
      `The offsets ${start} to ${end - 1} of ${name} may have been inserted before the restore. ` +
        `Set insert.mode=upsert, or move the connector's offsets past the rows that exist. To ` +
        `insert them anyway, run ${restart}.`,
    );
  }
}
