/** A running replication stream. Its timers keep it alive while nothing reads from it. */
import type { Buffer } from "node:buffer";
import { every, type Timer } from "../../../../../lib/async/clock.ts";
import { type PostgresConnection, quoteIdentifier, quoteLiteral } from "../../connection.ts";
import type { CopyMessages, CopyStream } from "../../copy_stream.ts";
import { RetriableError } from "../../../../data/errors.ts";
import { formatLsn } from "../database/lsn.ts";
import type { Session } from "../session.ts";
import { MessageReader, sendMicros, statusUpdate } from "./pgoutput.ts";
import { Projection } from "./projection.ts";
import { ValueFilter } from "./value_filter.ts";

const MESSAGES_SINCE_VERSION = 140000;
/** The server must receive this many status updates per `wal_sender_timeout`. */
const UPDATES_PER_TIMEOUT = 3;
/** A busy server responds only once per half of `wal_sender_timeout`, so the limit may be higher. */
const RESPONSE_TIMEOUT_MS_MIN = 120_000;

function startCommand({ config, server }: Session, lsn: bigint): string {
  const origin = config["slot.stream.params"];
  const options = [
    "proto_version '1'",
    `publication_names ${quoteLiteral(quoteIdentifier(config["publication.name"]))}`,
    ...server.version >= MESSAGES_SINCE_VERSION ? ["messages 'true'"] : [],
    ...origin === null ? [] : [`origin ${quoteLiteral(origin)}`],
  ];
  const slot = quoteIdentifier(config["slot.name"]);
  return `START_REPLICATION SLOT ${slot} LOGICAL ${formatLsn(lsn)} (${options.join(", ")})`;
}

export class ReplicationLink implements Disposable {
  /** Set by each periodic status update. The reader clears it. */
  hasTicked = false;
  private readonly ticker: Timer;
  private confirmation: Timer | null = null;
  /** The time spent in `read` since bytes last arrived. */
  private silentMs = 0;
  private receivedBytes = 0;

  private constructor(
    private readonly session: Session,
    private readonly connection: PostgresConnection,
    private readonly copy: CopyStream,
    private readonly senderTimeoutMs: number,
    private readonly projection: Projection,
  ) {
    const { clock } = session.context;
    const limitMs = senderTimeoutMs === 0 ? Infinity : senderTimeoutMs / UPDATES_PER_TIMEOUT;
    const periodMs = Math.min(session.config["status.update.interval.ms"], limitMs);
    this.ticker = every(clock, periodMs, () => {
      this.hasTicked = true;
      this.sendStatus(true);
      copy.wake();
    });
    // A server that shuts down ends its ordinary connections, and then waits until this one confirms
    // all WAL or closes. A task that waits for Kafka would do neither.
    session.catalog.onLost = (failure) => connection.destroy(failure);
    // One Kafka transaction commits many batches, and they share one update.
    session.onCommitted = () =>
      this.confirmation ??= clock.schedule(0, () => {
        this.confirmation = null;
        this.sendStatus(false);
      });
  }

  /** The server skips the transactions that committed before `lsn`, even if the slot has moved back. */
  static async start(
    session: Session,
    lsn: bigint,
    content: "values" | "boundaries" = "values",
  ): Promise<ReplicationLink> {
    const connection = await session.database.connectReader("replication");
    try {
      const sql = "SELECT setting FROM pg_settings WHERE name = 'wal_sender_timeout'";
      const { rows: [{ setting }] } = await connection.query(sql);
      session.catalog.checkOpen();
      const config = content === "values" ? session.config : null;
      const filter = new ValueFilter(new Projection(config));
      const copy = connection.copyOut(startCommand(session, lsn), filter);
      return new ReplicationLink(
        session,
        connection,
        copy,
        Number(setting),
        new Projection(config),
      );
    } catch (error) {
      connection.destroy();
      throw error;
    }
  }

  /** The result is empty after a tick or `wake`, and is valid until the next call. */
  async read(): Promise<CopyMessages> {
    const { clock } = this.session.context;
    const startMs = clock.monotonic();
    const messages = await this.copy.read();
    if (messages === null) throw new RetriableError("PostgreSQL ended the replication stream");
    const { bytes, ends } = messages;
    if (ends.length > 0) this.session.observeServerTime(sendMicros(bytes, ends.at(-2) ?? 0));
    const isSilent = this.receivedBytes === this.connection.receivedBytes;
    this.receivedBytes = this.connection.receivedBytes;
    this.silentMs = isSilent ? this.silentMs + clock.monotonic() - startMs : 0;
    const limitMs = Math.max(RESPONSE_TIMEOUT_MS_MIN, 2 * this.senderTimeoutMs);
    if (this.senderTimeoutMs > 0 && this.silentMs > limitMs) {
      throw new RetriableError(
        `PostgreSQL has not responded on the replication stream for ${limitMs} ms`,
      );
    }
    return messages;
  }

  /** Returns the reader for a result of `read`. It must read every message, in order. */
  reader(bytes: Buffer): MessageReader {
    return new MessageReader(bytes, this.projection);
  }

  wake(): void {
    this.copy.wake();
  }

  /** With `wantsReply`, the server responds with a keepalive that has its position. */
  sendStatus(wantsReply: boolean): void {
    const { committedLsn, context } = this.session;
    this.copy.send(statusUpdate(committedLsn, context.clock.now(), wantsReply));
  }

  [Symbol.dispose](): void {
    this.session.onCommitted = null;
    this.session.catalog.onLost = null;
    this.ticker.cancel();
    this.confirmation?.cancel();
    this.connection.destroy();
  }
}
