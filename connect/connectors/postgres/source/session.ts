/** The state that the snapshot and the stream of one task run share. */
import { RateLimitedWarning } from "../../../../lib/logging/rate_limited_warning.ts";
import { DataError } from "../../../data/errors.ts";
import type { SourceBatch, SourceTaskContext } from "../../../plugins/plugin.ts";
import type { PostgresConnection } from "../connection.ts";
import type { SourceConfig } from "./config/source_config.ts";
import type { Database, ServerInfo } from "./database/database.ts";
import { EventWriter } from "./events/event_writer.ts";
import { type FormatSettings, type TableDefinition, TableFormat } from "./events/table_format.ts";
import { type Position, sourcePartition, toOffset } from "./offset.ts";
import { identityFields, type WalIdentity } from "./wal_identity.ts";
import { TableLedger } from "./tables/table_ledger.ts";

/**
 * The garbage collector copies the batch in progress, so larger ones are slower. A batch also ends
 * with each read from the socket, which bounds its bytes.
 */
export const BATCH_RECORDS_MAX = 256;

export class Session implements FormatSettings {
  readonly writer: EventWriter;
  readonly ledger: TableLedger;
  readonly moneyScale: number;
  /** The LSN of the last committed offset. Nothing later is ever confirmed to the server. */
  committedLsn = 0n;
  /** Called when `committedLsn` advances. */
  onCommitted: (() => void) | null = null;
  phase: "snapshot" | "streaming" = "streaming";
  /** The current step of a snapshot, which completes the sentence "The snapshot is". */
  snapshotStep = "starting";
  /** The stream has read every transaction that committed before this LSN. */
  streamedLsn = 0n;
  /** The age of the last transaction when it was read. It is 0 after a keepalive, and null if unknown. */
  lagMs: number | null = null;
  /** Null until the stored offset has been checked. */
  walIdentity: WalIdentity | null = null;
  private readonly lostValue: RateLimitedWarning;

  constructor(
    readonly config: SourceConfig,
    readonly context: SourceTaskContext,
    readonly database: Database,
    /** For short queries, since the other connections are busy with rows. */
    readonly catalog: PostgresConnection,
    readonly server: ServerInfo,
  ) {
    this.writer = new EventWriter(config, context.clock);
    this.ledger = new TableLedger(this);
    this.moneyScale = server.moneyScale;
    const message =
      "a record lacks a value; event.converting.failure.handling.mode=fail would stop the task";
    this.lostValue = new RateLimitedWarning(message, context.logger, context.clock);
  }

  /** Returns the pending records, with the position after them as the last offset. */
  takeBatch(position: Position): SourceBatch {
    const partition = sourcePartition(this.config["topic.prefix"]);
    const onCommit = () => {
      if (position.lsn <= this.committedLsn) return;
      this.committedLsn = position.lsn;
      this.onCommitted?.();
    };
    return {
      records: this.writer.take(),
      offsets: [...this.ledger.takeOffsets(), ...this.ledger.takeHorizon(), {
        partition,
        offset: {
          ...toOffset(position),
          ...identityFields(this.walIdentity, position.lsn),
          ...this.ledger.drainedFields(position),
        },
      }],
      onCommit,
    };
  }

  observeServerTime(micros: bigint): void {
    const identity = this.walIdentity;
    if (identity !== null && micros > identity.readMicros) identity.readMicros = micros;
  }

  compile(table: TableDefinition): TableFormat {
    const format = new TableFormat(table, this);
    for (const { message } of format.warnings) this.context.logger.warn(message);
    return format;
  }

  onLostValue(problem: string): void {
    const mode = this.config["event.converting.failure.handling.mode"];
    if (mode === "fail") throw new DataError(problem);
    if (mode === "warn") this.lostValue.log({ problem });
  }
}
