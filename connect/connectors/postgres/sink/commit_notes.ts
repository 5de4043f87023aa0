/**
 * Keeps a restarted task from applying a batch twice, without a table in the user's database. Before
 * a transaction commits, its ID is stored in the consumer group as metadata of the batch's first
 * offsets. The next owner of a partition asks PostgreSQL for the outcome, and skips the batch if it
 * was committed. Storing the note fails for a task that has lost a partition, which fences it.
 */
import { z } from "zod";
import { sleep } from "../../../../lib/async/clock.ts";
import { RetriableError } from "../../../data/errors.ts";
import type { SinkRecord } from "../../../data/record.ts";
import type { SinkPartition, SinkPosition, SinkTaskContext } from "../../../plugins/plugin.ts";
import type { PostgresConnection } from "../connection.ts";

const POLL_INTERVAL_MS = 100;
const POLLS_MAX = 100;

/**
 * Changes when the server restarts, fails over or recovers from a crash, which resets its statistics.
 * It may then reuse the ID of a transaction that was lost, so the status of an ID proves nothing.
 */
const SERVER_EPOCH = `concat_ws('/', extract(epoch FROM pg_postmaster_start_time()),
  extract(epoch FROM pg_stat_get_bgwriter_stat_reset_time()))`;

const NOTE = z.object({
  postgresCommit: z.object({
    xid: z.string().regex(/^\d{1,18}$/),
    epoch: z.string(),
    /** The offset after the batch's last record in the partition. */
    end: z.int(),
  }),
});

type Note = z.infer<typeof NOTE>["postgresCommit"];

const nameOf = ({ topic, partition }: SinkPartition): string => `${topic}:${partition}`;

/** Returns null if the metadata is not a note, as after a commit by another tool. */
function parseNote(metadata: string | undefined): Note | null {
  if (!metadata?.startsWith('{"postgresCommit":')) return null;
  try {
    return NOTE.parse(JSON.parse(metadata)).postgresCommit;
  } catch {
    return null;
  }
}

export class CommitNotes {
  /** The partitions whose records before `end` are in the database, but will be delivered again. */
  private readonly skipping = new Map<string, { position: SinkPosition; end: number }>();
  /** For each partition, the end of its last batch if that is known to be committed. */
  private readonly written = new Map<string, SinkPosition>();

  constructor(
    private readonly database: PostgresConnection,
    private readonly context: SinkTaskContext,
  ) {}

  /** The notes that must stay in the consumer group, because their batches have not been read again yet. */
  get positions(): SinkPosition[] {
    return [...this.skipping.values()].map(({ position }) => position);
  }

  async assigned(positions: readonly SinkPosition[]): Promise<void> {
    for (const position of positions) {
      const note = parseNote(position.metadata);
      if (note === null || note.end <= position.offset || !await this.isCommitted(note)) continue;
      this.skipping.set(nameOf(position), { position, end: note.end });
    }
  }

  revoked(partitions: readonly SinkPartition[]): void {
    for (const name of partitions.map(nameOf)) {
      this.skipping.delete(name);
      this.written.delete(name);
    }
  }

  /** Returns the records that are not in the database yet. */
  unwritten(records: readonly SinkRecord[]): readonly SinkRecord[] {
    if (this.skipping.size === 0) return records;
    return records.filter(({ origin }) => {
      const skipped = this.skipping.get(nameOf(origin));
      if (skipped === undefined) return true;
      const isWritten = origin.offset >= skipped.position.offset && origin.offset < skipped.end;
      if (!isWritten || origin.offset + 1 === skipped.end) this.skipping.delete(nameOf(origin));
      return !isWritten;
    });
  }

  /** Commits the open transaction. The bad records among `records` must have been reported. */
  async commit(records: readonly SinkRecord[]): Promise<void> {
    const { rows: [{ xid, epoch }] } = await this.database.query(
      `SELECT txid_current() AS xid, ${SERVER_EPOCH} AS epoch`,
    );
    const ranges = [...Map.groupBy(records, ({ origin }) => nameOf(origin))]
      .map(([name, run]) => ({ name, first: run[0].origin, end: run.at(-1)!.origin.offset + 1 }));
    for (const { name } of ranges) this.written.delete(name);
    await this.context.commit(...ranges.map(({ first, end }) => (
      { ...first, metadata: JSON.stringify({ postgresCommit: { xid, epoch, end } }) }
    )));
    await this.database.query("COMMIT");
    for (const { name, first, end } of ranges) this.written.set(name, { ...first, offset: end });
  }

  /** Replaces the notes of finished batches by offsets, because a restarted server cannot confirm them. */
  async commitOffsets(): Promise<void> {
    if (this.written.size > 0) await this.context.commit(...this.written.values());
  }

  /** Returns false if the outcome is unknown, so that no record is lost. */
  private async isCommitted({ xid, epoch }: Note): Promise<boolean> {
    for (let poll = 0; poll < POLLS_MAX; poll++) {
      const { rows: [{ status }] } = await this.database.query(
        `SELECT CASE WHEN ${SERVER_EPOCH} = $1 THEN txid_status($2) END AS status`,
        [epoch, xid],
      );
      if (status !== "in progress") return status === "committed";
      await sleep(this.context.clock, POLL_INTERVAL_MS);
    }
    throw new RetriableError(`transaction ${xid} of the partition's previous owner is still open`);
  }
}
