/** The task of the PostgreSQL sink. It writes each batch in one transaction, and buffers nothing. */
import { sleep } from "../../../../lib/async/clock.ts";
import { DataError, FatalError } from "../../../data/errors.ts";
import type { SinkRecord } from "../../../data/record.ts";
import type {
  PluginContext,
  SinkPartition,
  SinkPosition,
  SinkTask,
  SinkTaskContext,
} from "../../../plugins/plugin.ts";
import { type ConnectionContext, PostgresConnection, quoteIdentifier } from "../connection.ts";
import { readTls } from "../tls_files.ts";
import { restartCommand, restoredEnd } from "../../../data/restore.ts";
import { type BisectOptions, writeBisecting } from "./bisect.ts";
import { toChange } from "./changes.ts";
import { CommitNotes } from "./commit_notes.ts";
import type { SinkSettings } from "./config/settings.ts";
import { Destinations } from "./destinations.ts";
import { resolveKeyChanges } from "./key_changes.ts";
import { type RowChange, toRowChange } from "./rows.ts";
import { isDataError, isTransient, toDataError } from "./sql_errors.ts";
import { StepWriter } from "./step_writer.ts";
import { Placeholder } from "./values/placeholder.ts";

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

export async function connect(
  { connection, tls, searchPath }: SinkSettings,
  context: ConnectionContext & PluginContext,
): Promise<PostgresConnection> {
  const security = await readTls(connection.sslMode, tls, "connection.", context);
  const database = await PostgresConnection.open({ ...connection, ...security }, context);
  try {
    await database.query(`${DURABLE_COMMITS}; ${IDLE_LIMITS}`);
    const schemas = searchPath?.map((name) => quoteIdentifier(name)).join(", ");
    if (schemas !== undefined) await database.query(`SET search_path = ${schemas}`);
    return database;
  } catch (error) {
    await database.close();
    throw error;
  }
}

export class PostgresSinkTask implements SinkTask {
  private readonly placeholder: Placeholder;
  private readonly writer: StepWriter;
  private readonly notes: CommitNotes;

  private constructor(
    private readonly database: PostgresConnection,
    private readonly auxiliary: PostgresConnection,
    private readonly settings: SinkSettings,
    private readonly context: SinkTaskContext,
  ) {
    this.placeholder = new Placeholder(settings.placeholder);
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
    return this.notes.assigned(positions);
  }

  revoked(partitions: readonly SinkPartition[]): void {
    this.notes.revoked(partitions);
  }

  async put(records: readonly SinkRecord[]): Promise<void> {
    await this.writeWithRetries(this.notes.unwritten(records));
    this.notes.delivered(records);
  }

  flush(): Promise<readonly SinkPosition[]> {
    return Promise.resolve(this.notes.positions);
  }

  async close(): Promise<void> {
    await Promise.all([this.database.close(), this.auxiliary.close()]);
  }

  private async writeWithRetries(records: readonly SinkRecord[]): Promise<void> {
    for (let attempt = 1;; attempt++) {
      try {
        return await this.write(records);
      } catch (error) {
        if (!isTransient(error) || attempt === ATTEMPTS_MAX) throw error;
      }
      await this.database.query("ROLLBACK");
      await sleep(this.context.clock, BACKOFF_MS * attempt);
    }
  }

  /** If a bad record stops the task, no row of the batch is committed, so a restart repeats none. */
  private async write(records: readonly SinkRecord[]): Promise<void> {
    const { database, writer, context, settings, settings: { insertMode } } = this;
    const errors = new Map<SinkRecord, DataError>();
    const onBadRecord: BisectOptions["onBadRecord"] = async (record, error) => {
      if (context.toleratesErrors) errors.set(record, error);
      else await context.reject(record, error);
    };
    // A topic can gain partitions, so their number is cached only for this batch.
    const partitionCounts = new Map<string, number>();
    const hasOnePartition = async (topic: string) => {
      if (!partitionCounts.has(topic)) {
        partitionCounts.set(topic, await context.partitionCount(topic));
      }
      return partitionCounts.get(topic) === 1;
    };
    const rows = await this.toRowChanges(records, onBadRecord);
    const changes = await resolveKeyChanges(rows, { settings, hasOnePartition, onBadRecord });
    if (changes.length > 0) {
      await database.query("BEGIN");
      await writeBisecting(changes, { database, writer, insertMode, onBadRecord });
      if (errors.size > 0) await database.query(DEAD_LETTER_IDLE_LIMIT);
    }
    // A committed batch is not delivered again, so its dead letters must be written first.
    const bad = records.filter((record) => errors.has(record));
    await Promise.all(bad.map((record) => context.reject(record, errors.get(record)!)));
    if (changes.length > 0) await this.notes.commit(records);
  }

  private async toRowChanges(
    records: readonly SinkRecord[],
    onBadRecord: BisectOptions["onBadRecord"],
  ): Promise<RowChange[]> {
    const { settings } = this;
    const destinations = new Destinations(this.database, settings);
    const rows: RowChange[] = [];
    for (const record of records) {
      try {
        const change = toChange(record, settings);
        if (change === null) continue;
        const table = destinations.known(change) ?? await destinations.prepare(change);
        if (table !== null) rows.push(toRowChange(change, table, settings, this.placeholder));
      } catch (cause) {
        const error = isDataError(cause) ? toDataError(cause, "a new column") : cause;
        if (!(error instanceof DataError)) throw error;
        await onBadRecord(record, error);
      }
    }
    return rows;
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
