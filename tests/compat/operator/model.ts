/** Writes to a topic with one partition, and records what its consumers must get. */
import { commitOffsets } from "../../../client/admin/group_offsets.ts";
import { deleteRecords } from "../../../client/admin/topics.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import { LATEST, listOffset, listOffsets } from "../../../client/consumer/reader.ts";
import { TransactionalProducer } from "../../../client/producer/transactional_producer.ts";
import { until } from "../../../lib/testing/wait.ts";
import { produceRecords } from "../../support/topics.ts";
import { requireTrue } from "../report.ts";

export const HOUR_MS = 3_600_000;

/** Records are two days old, so a file that a broker re-creates is much newer than they are. */
const FIRST_MS = Date.now() - 48 * HOUR_MS;
const STEP_MS = 1000;

/** Three batches fit in a segment of `SEGMENT_BYTES`. */
const BATCH_RECORDS = 3;
const VALUE_CHARS = 70;
export const SEGMENT_BYTES = 1024;

/** The text of a transaction marker. */
export const MARKER = "marker";

export interface Entry {
  readonly offset: number;
  /** The record's timestamp and value, or `MARKER`. */
  readonly text: string;
  /** Whether read_committed must omit it. */
  readonly isHidden: boolean;
}

export interface Model {
  entries: Entry[];
  endOffset: number;
  /** The offset of the group that is named after the topic. */
  committedOffset: number | null;
}

export const emptyModel = (): Model => ({ entries: [], endOffset: 0, committedOffset: null });

export const textOf = (timestamp: number, value: Uint8Array): string =>
  `${timestamp} ${new TextDecoder().decode(value)}`;

export class TopicWriter {
  private producer: TransactionalProducer | null = null;

  /** `run` distinguishes records that different runs of a broker write at the same offset. */
  constructor(
    readonly client: ClusterClient,
    readonly topic: string,
    readonly model: Model,
    private readonly run: string,
    private readonly fixedTimestamp?: number,
  ) {}

  /** Continues at the log end offset, even if the broker has forgotten later offsets. */
  async seekToEnd(): Promise<number> {
    const offset = await listOffset(this.client, this.topic, 0, LATEST);
    this.model.entries = this.model.entries.filter((entry) => entry.offset < offset);
    return this.model.endOffset = offset;
  }

  async produce(batches: number): Promise<void> {
    for (let i = 0; i < batches; i++) {
      await produceRecords(this.client, this.topic, this.nextBatch(false), 0);
    }
  }

  /** Writes a transaction of two batches, and waits for its marker. */
  async transact(outcome: "commit" | "abort"): Promise<void> {
    const { client, topic, model } = this;
    this.producer ??= await TransactionalProducer.create(client, { transactionalId: topic });
    for (let i = 0; i < 2; i++) {
      const batch = this.nextBatch(outcome === "abort");
      await this.producer.send(batch.map((record) => ({ ...record, topic, partition: 0 })));
    }
    await this.producer[outcome]();
    model.entries.push({ offset: model.endOffset++, text: MARKER, isHidden: true });
    await until(
      async () => (await listOffsets(client, topic, [0], LATEST)).get(0)! >= model.endOffset,
      `${topic} has the transaction's marker`,
    );
  }

  async deleteRecords(offset: number): Promise<void> {
    await deleteRecords(this.client, this.topic, [{ partition: 0, offset }]);
    this.model.entries = this.model.entries.filter((entry) => entry.offset >= offset);
  }

  /** Commits the log end offset. */
  async commit(): Promise<void> {
    const { client, topic, model, model: { endOffset: offset } } = this;
    const failed = await commitOffsets(client, topic, [{ topic, partition: 0, offset }]);
    requireTrue(failed.length === 0, `the commit failed: ${JSON.stringify(failed)}`);
    model.committedOffset = offset;
  }

  /** Keys are unique, so compaction removes nothing. */
  private nextBatch(isHidden: boolean) {
    const encoder = new TextEncoder();
    return Array.from({ length: BATCH_RECORDS }, () => {
      const offset = this.model.endOffset++;
      const timestamp = this.fixedTimestamp ?? FIRST_MS + offset * STEP_MS;
      const value = encoder.encode(`${this.topic} ${this.run} ${offset}`.padEnd(VALUE_CHARS, "~"));
      this.model.entries.push({ offset, text: textOf(timestamp, value), isHidden });
      return { key: encoder.encode(String(offset)), value, timestamp };
    });
  }
}
