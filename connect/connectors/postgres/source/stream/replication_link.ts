/** A running replication stream. Its timers keep it alive while nothing reads from it. */
import { every, type Timer } from "../../../../../lib/async/clock.ts";
import { type PostgresConnection, quoteIdentifier, quoteLiteral } from "../../connection.ts";
import type { CopyMessages, CopyStream } from "../../copy_stream.ts";
import { RetriableError } from "../../../../data/errors.ts";
import { formatLsn } from "../database/lsn.ts";
import type { Session } from "../session.ts";
import { statusUpdate } from "./pgoutput.ts";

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
  /** The time spent in `read` since the last message. */
  private silentMs = 0;

  private constructor(
    private readonly session: Session,
    private readonly connection: PostgresConnection,
    private readonly copy: CopyStream,
    private readonly senderTimeoutMs: number,
  ) {
    const { clock } = session.context;
    const limitMs = senderTimeoutMs === 0 ? Infinity : senderTimeoutMs / UPDATES_PER_TIMEOUT;
    const periodMs = Math.min(session.config["status.update.interval.ms"], limitMs);
    this.ticker = every(clock, periodMs, () => {
      this.hasTicked = true;
      this.sendStatus(true);
      copy.wake();
    });
    // One Kafka transaction commits many batches, and they share one update.
    session.onCommitted = () =>
      this.confirmation ??= clock.schedule(0, () => {
        this.confirmation = null;
        this.sendStatus(false);
      });
  }

  /** The server skips the transactions that committed before `lsn`, even if the slot has moved back. */
  static async start(session: Session, lsn: bigint): Promise<ReplicationLink> {
    const connection = await session.database.connectReader("replication");
    try {
      const sql = "SELECT setting FROM pg_settings WHERE name = 'wal_sender_timeout'";
      const { rows: [{ setting }] } = await connection.query(sql);
      const copy = connection.copyOut(startCommand(session, lsn));
      return new ReplicationLink(session, connection, copy, Number(setting));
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
    this.silentMs = messages.ends.length > 0 ? 0 : this.silentMs + clock.monotonic() - startMs;
    const limitMs = Math.max(RESPONSE_TIMEOUT_MS_MIN, 2 * this.senderTimeoutMs);
    if (this.senderTimeoutMs > 0 && this.silentMs > limitMs) {
      throw new RetriableError(
        `PostgreSQL has not responded on the replication stream for ${limitMs} ms`,
      );
    }
    return messages;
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
    this.ticker.cancel();
    this.confirmation?.cancel();
    this.connection.destroy();
  }
}
