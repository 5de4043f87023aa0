/** The task of the PostgreSQL sink. It writes each batch in one transaction, and buffers nothing. */
import { sleep } from "../../../../lib/async/clock.ts";
import { DataError } from "../../../data/errors.ts";
import type { SinkRecord } from "../../../data/record.ts";
import type { SinkTask, SinkTaskContext } from "../../../plugins/plugin.ts";
import { type ConnectionContext, PostgresConnection, quoteIdentifier } from "../connection.ts";
import { type BisectOptions, writeBisecting } from "./bisect.ts";
import { toChange } from "./changes.ts";
import type { SinkSettings } from "./config/settings.ts";
import { Destinations } from "./destinations.ts";
import { KeyChanges } from "./key_changes.ts";
import { type RowChange, toRowChange } from "./rows.ts";
import { isDataError, isTransient, toDataError } from "./sql_errors.ts";
import { StepWriter } from "./step_writer.ts";
import { Placeholder } from "./values/placeholder.ts";

const ATTEMPTS_MAX = 4;
const BACKOFF_MS = 50;

/** Offsets are committed after the rows, so a commit that a crash can undo would lose records. */
const DURABLE_COMMITS = `SELECT set_config('synchronous_commit', 'local', false)
  WHERE current_setting('synchronous_commit') = 'off'`;

export async function connect(
  { connection, searchPath }: SinkSettings,
  context: ConnectionContext,
): Promise<PostgresConnection> {
  const database = await PostgresConnection.open(connection, context);
  try {
    await database.query(DURABLE_COMMITS);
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
  private readonly keyChanges: KeyChanges;
  private readonly writer: StepWriter;

  constructor(
    private readonly database: PostgresConnection,
    private readonly settings: SinkSettings,
    private readonly context: SinkTaskContext,
  ) {
    this.placeholder = new Placeholder(settings.placeholder);
    this.keyChanges = new KeyChanges(database, settings.insertMode === "upsert");
    this.writer = new StepWriter(database, settings, this.keyChanges, context.logger);
  }

  async put(records: readonly SinkRecord[]): Promise<void> {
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

  close(): Promise<void> {
    return this.database.close();
  }

  /** If a bad record stops the task, no row of the batch is committed, so a restart repeats none. */
  private async write(records: readonly SinkRecord[]): Promise<void> {
    const { database, writer, context, settings: { insertMode } } = this;
    const errors = new Map<SinkRecord, DataError>();
    const onBadRecord: BisectOptions["onBadRecord"] = async (record, error) => {
      if (context.toleratesErrors) errors.set(record, error);
      else await context.reject(record, error);
    };
    const changes = this.keyChanges.start(await this.toRowChanges(records, onBadRecord));
    if (changes.length > 0) {
      await database.query("BEGIN");
      await writeBisecting(changes, { database, writer, insertMode, onBadRecord });
      await database.query("COMMIT");
      this.keyChanges.committed();
    }
    // Dead letters are written last, so that a repeated attempt does not duplicate them.
    const bad = records.filter((record) => errors.has(record));
    await Promise.all(bad.map((record) => context.reject(record, errors.get(record)!)));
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
