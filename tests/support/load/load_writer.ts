/** An idempotent producer that writes one partition for as long as its connection lasts. */
import { ClientConnection } from "../../../peers/connection.ts";
import { requireNoError } from "../../../client/cluster.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import type { Random } from "../../../lib/random.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { Produce } from "../../../protocol/messages/00_produce.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { Compression } from "../../../protocol/records/compression/compression.ts";
import { idOf, type KeptRecords, type SentRecord } from "./acknowledged_records.ts";

/** As many as an idempotent producer may have under way. */
const IN_FLIGHT_MAX = 5;
const RECORDS_PER_BATCH_MAX = 12;
const RECORD_BYTES_MAX = 300;
/** So few that most records of a compacted topic are superseded soon. */
const KEYS = 40;
/** Of so many records one is a tombstone. */
const TOMBSTONE_EVERY = 25;

const PRODUCE_VERSION = 12;
const CODECS = [Compression.NONE, Compression.GZIP, Compression.LZ4, Compression.ZSTD];

const HEADER = new TextEncoder().encode("id");

interface Batch {
  readonly sent: readonly SentRecord[];
  readonly records: Uint8Array;
}

export interface LoadWriterOptions {
  /** Names the writer among those of its partition. */
  readonly id: number;
  readonly topic: string;
  readonly partition: number;
  readonly producer: { readonly producerId: number; readonly producerEpoch: number };
  readonly random: Random;
  readonly kept: KeptRecords;
  readonly onAcknowledged: (records: number) => void;
  /** Waited for before each new batch: who writes as fast as it can leaves others no processor. */
  readonly pace?: () => Promise<void>;
}

export class LoadWriter {
  private nextNumber = 0;
  /** Batches that are not acknowledged, in order. */
  private readonly pending: Batch[] = [];
  /** How many of them have failed on the present connection. */
  private failed = 0;
  /**
   * Whether anything was ever taken. Until then a log takes whatever comes first, as Kafka's does: if that is the
   * second batch, since the first one was refused, it never takes the first.
   */
  private hasWritten = false;

  constructor(private readonly options: LoadWriterOptions) {}

  private nextRecord(): SentRecord {
    const { id, random, kept } = this.options;
    const whole = (below: number) => Math.floor(random.fraction() * below);
    const number = this.nextNumber++;
    const key = new TextEncoder().encode(`key-${whole(KEYS)}`).toBase64();
    const isTombstone = whole(TOMBSTONE_EVERY) === 0;
    const value = isTombstone ? null : random.bytes(whole(RECORD_BYTES_MAX)).toBase64();
    const record = { writer: id, number, key, value };
    kept.note(record);
    return record;
  }

  private nextBatch(): Batch {
    const { random, producer } = this.options;
    const count = 1 + Math.floor(random.fraction() * RECORDS_PER_BATCH_MAX);
    const timestamp = Date.now();
    const sent = Array.from({ length: count }, () => this.nextRecord());
    const inputs = sent.map((record) => ({
      timestamp,
      key: Uint8Array.fromBase64(record.key!),
      value: record.value === null ? null : Uint8Array.fromBase64(record.value),
      headers: [[HEADER, new TextEncoder().encode(idOf(record))]] as const,
    }));
    const records = buildBatch(inputs, {
      ...producer,
      baseSequence: sent[0].number,
      compression: CODECS[Math.floor(random.fraction() * CODECS.length)],
    });
    const batch = { sent, records };
    this.pending.push(batch);
    return batch;
  }

  /**
   * Sends what is pending again, then more for as long as it may. Throws `ConnectionError`, and `KafkaError`
   * where a batch is refused; those after it may have been taken.
   */
  async write(connection: ClientConnection, mayGoOn: () => boolean): Promise<void> {
    const again = [...this.pending];
    const underWay: Promise<void>[] = [];
    this.failed = 0;
    while (again.length > 0 || mayGoOn()) {
      if (again.length === 0) await this.options.pace?.();
      const delivery = this.deliver(connection, again.shift() ?? this.nextBatch());
      delivery.catch(() => {}); // With the connection all of them fail; the first one is thrown.
      underWay.push(delivery);
      if (!this.hasWritten || underWay.length === IN_FLIGHT_MAX) await underWay.shift();
    }
    await Promise.all(underWay);
  }

  private async deliver(connection: ClientConnection, batch: Batch): Promise<void> {
    const { topic, partition, kept, onAcknowledged } = this.options;
    const { records, sent } = batch;
    const answer = await connection.request(Produce, PRODUCE_VERSION, {
      acks: -1,
      timeoutMs: 30_000,
      topicData: [{ name: topic, partitionData: [{ index: partition, records }] }],
    });
    const [{ errorCode, errorMessage, baseOffset }] = answer.responses[0].partitionResponses;
    // Of a batch that is older than the last five, the broker only knows that it has it.
    const isKnown = errorCode === ErrorCode.DUPLICATE_SEQUENCE_NUMBER;
    if (errorCode !== ErrorCode.NONE && !isKnown) this.failed++;
    if (!isKnown) requireNoError(errorCode, errorMessage);
    assertEquals(this.pending.indexOf(batch), this.failed, "acknowledged in order");
    this.pending.splice(this.failed, 1);
    this.hasWritten = true;
    if (!isKnown) sent.forEach((record, i) => kept.place(idOf(record), baseOffset + i));
    onAcknowledged(sent.length);
  }
}
