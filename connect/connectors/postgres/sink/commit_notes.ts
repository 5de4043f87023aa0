/**
 * Keeps a restarted task from applying a batch twice, without a table in the user's database. Before
 * a transaction commits, its ID is stored in the consumer group as metadata of the batch's first
 * offsets. The next owner of a partition asks PostgreSQL for the outcome, and skips the batch if it
 * was committed. Storing the note fails for a task that has lost a partition, which fences it.
 */
import { z } from "zod";
import { sleep } from "../../../../lib/async/clock.ts";
import { parsePlainJson } from "../../../../lib/text/plain_json.ts";
import { RetriableError } from "../../../data/errors.ts";
import type { SinkRecord } from "../../../data/record.ts";
import { survivingEnd } from "../../../data/restore.ts";
import type { SinkPartition, SinkPosition, SinkTaskContext } from "../../../plugins/plugin.ts";
import type { PostgresConnection } from "../connection.ts";

const POLL_INTERVAL_MS = 100;
/** The wait exceeds the time after which the server ends an idle transaction. */
const POLLS_MAX = 200;

/**
 * After a crash, PostgreSQL reuses the transaction IDs above the highest one in its flushed WAL, so the
 * status of such an ID proves nothing. This transaction commits a higher ID. It must write WAL for its
 * commit to be flushed, and a message that is rolled back does so without a privilege or a visible effect.
 */
const COMMIT_HIGHER_ID = `BEGIN; SAVEPOINT s; SELECT pg_logical_emit_message(true, 'takhin', '');
  ROLLBACK TO s; COMMIT`;

const SERVER_ID = "(SELECT system_identifier::text FROM pg_control_system())";

/** A server that was restored from a backup may not have reached the ID. */
const STATUS =
  `SELECT CASE WHEN ${SERVER_ID} = $1 AND $2 < txid_snapshot_xmax(txid_current_snapshot())
  THEN txid_status($2) END AS status`;

const NOTE = z.object({
  postgresCommit: z.object({
    xid: z.string().regex(/^\d{1,18}$/),
    server: z.string(),
    /** The offset after the batch's last record in the partition. */
    end: z.int(),
    /** The leader epoch of that record. */
    epoch: z.int().optional(),
    /** The topic in which the epoch applies. A mirror has the same records with later epochs. */
    topicId: z.string().optional(),
    restoreId: z.string().optional(),
  }),
});

type Note = z.infer<typeof NOTE>["postgresCommit"];

const nameOf = ({ topic, partition }: SinkPartition): string => `${topic}:${partition}`;

/** Returns null if the metadata is not a note, as after a commit by another tool. */
function parseNote(metadata: string | undefined): Note | null {
  if (!metadata?.startsWith('{"postgresCommit":')) return null;
  try {
    return NOTE.parse(parsePlainJson(metadata)).postgresCommit;
  } catch {
    return null;
  }
}

export class CommitNotes {
  /** The partitions whose records before `end` are in the database, but will be delivered again. */
  private readonly skipping = new Map<string, Note & { position: SinkPosition }>();

  constructor(
    private readonly database: PostgresConnection,
    /** A second connection, which commits while a transaction is open on the first. */
    private readonly auxiliary: PostgresConnection,
    private readonly context: SinkTaskContext,
  ) {}

  /** The notes that must stay in the consumer group, because their batches have not been read again yet. */
  get positions(): SinkPosition[] {
    return [...this.skipping.values()].map(({ position }) => position);
  }

  async assigned(positions: readonly SinkPosition[]): Promise<void> {
    for (const position of positions) {
      const note = parseNote(position.metadata);
      if (note === null) continue;
      const end = survivingEnd(this.context.restore, position, note);
      if (end <= position.offset || !await this.isCommitted(note)) continue;
      this.skipping.set(nameOf(position), { ...note, position, end });
    }
  }

  revoked(partitions: readonly SinkPartition[]): void {
    for (const partition of partitions) this.skipping.delete(nameOf(partition));
  }

  /** Returns the records that are not in the database yet. */
  unwritten(records: readonly SinkRecord[]): readonly SinkRecord[] {
    if (this.skipping.size === 0) return records;
    return records.filter(({ origin }) => !this.isWritten(origin));
  }

  /** Must be called after a successful `put`. Until then, a restart still needs the notes. */
  delivered(records: readonly SinkRecord[]): void {
    if (this.skipping.size === 0) return;
    for (const { origin } of records) {
      const isLast = !this.isWritten({ ...origin, offset: origin.offset + 1 });
      if (isLast || !this.isWritten(origin)) this.skipping.delete(nameOf(origin));
    }
  }

  /** Commits the open transaction. The bad records among `records` must have been reported. */
  async commit(records: readonly SinkRecord[]): Promise<void> {
    const { rows: [{ xid, server }] } = await this.database.query(
      `SELECT txid_current() AS xid, ${SERVER_ID} AS server`,
    );
    try {
      await this.auxiliary.query(COMMIT_HIGHER_ID);
      // Through a pooler, the other connection can outlive the server that assigned the ID.
      await this.database.query("SELECT");
    } catch (error) {
      if (!(error instanceof RetriableError)) throw error;
      const advice = "If the sink uses a pooler, allow two server connections per task";
      throw new RetriableError(`${error.message}. ${advice}`, { cause: error.cause });
    }
    const restoreId = this.context.restore?.id;
    const runs = [...Map.groupBy(records, ({ origin }) => nameOf(origin)).values()];
    await this.context.commit(...runs.map((run) => {
      const end = run.at(-1)!.origin.offset + 1;
      const epoch = this.context.leaderEpoch?.(run.at(-1)!.origin);
      const topicId = this.context.topicId(run[0].origin);
      return {
        ...run[0].origin,
        metadata: JSON.stringify({
          postgresCommit: { xid, server, end, epoch, topicId, restoreId },
        }),
      };
    }));
    await this.database.query("COMMIT");
  }

  private isWritten(origin: SinkPosition): boolean {
    const skipped = this.skipping.get(nameOf(origin));
    return skipped !== undefined && origin.offset >= skipped.position.offset &&
      origin.offset < skipped.end &&
      (skipped.topicId !== this.context.topicId(origin) ||
        (this.context.leaderEpoch?.(origin) ?? -1) <= (skipped.epoch ?? Infinity));
  }

  /** Returns false if the outcome is unknown, so that no record is lost. */
  private async isCommitted({ xid, server }: Note): Promise<boolean> {
    for (let poll = 0; poll < POLLS_MAX; poll++) {
      const { rows: [{ status }] } = await this.database.query(STATUS, [server, xid]);
      if (status !== "in progress") return status === "committed";
      await sleep(this.context.clock, POLL_INTERVAL_MS);
    }
    throw new RetriableError(`transaction ${xid} of the partition's previous owner is still open`);
  }
}
