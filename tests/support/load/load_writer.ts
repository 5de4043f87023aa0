/** An idempotent producer that writes to one partition until its connection fails. */
import { ClientConnection } from "../../../peers/connection.ts";
import { requireNoError } from "../../../client/cluster.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import type { Random } from "../../../lib/random.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { Produce } from "../../../protocol/messages/00_produce.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { Compression } from "../../../protocol/records/compression/compression.ts";
import { type AcknowledgedRecords, idOf, type SentRecord } from "./acknowledged_records.ts";

/** The limit for an idempotent producer. */
const IN_FLIGHT_MAX = 5;
const RECORDS_PER_BATCH_MAX = 12;
const RECORD_BYTES_MAX = 300;
/** Few keys, so that most records of a compacted topic are soon superseded. */
const KEYS = 40;
/** One in this many records is a tombstone. */
const TOMBSTONE_EVERY = 25;

const PRODUCE_VERSION = 12;
const CODECS = [Compression.NONE, Compression.GZIP, Compression.LZ4, Compression.ZSTD];

const HEADER = new TextEncoder().encode("id");

interface Batch {
  readonly sent: readonly SentRecord[];
  readonly records: Uint8Array;
}

export interface LoadWriterOptions {
  /** Identifies the writer within its partition. */
  readonly id: number;
  readonly topic: string;
  readonly partition: number;
  readonly producer: { readonly producerId: number; readonly producerEpoch: number };
  readonly random: Random;
  readonly ledger: AcknowledgedRecords;
  readonly onAcknowledged: (records: number) => void;
  /** Awaited before each new batch, so that the writer does not starve other work of CPU. */
  readonly pace?: () => Promise<void>;
}

export class LoadWriter {
  private nextNumber = 0;
  /** Unacknowledged batches, in order. */
  private readonly pending: Batch[] = [];
  /** The number of pending batches that have failed on the current connection. */
  private failed = 0;
  /**
   * Whether any batch was acknowledged. Until then, only one batch is in flight: as in Kafka, a log
   * accepts any first sequence number, so if it rejects the first batch and accepts the second, the
   * first can never be retried.
   */
  private hasWritten = false;

  constructor(private readonly options: LoadWriterOptions) {}

  private nextRecord(): SentRecord {
    const { id, random, ledger } = this.options;
    const randomInteger = (below: number) => Math.floor(random.fraction() * below);
    const number = this.nextNumber++;
    const key = new TextEncoder().encode(`key-${randomInteger(KEYS)}`).toBase64();
    const isTombstone = randomInteger(TOMBSTONE_EVERY) === 0;
    const value = isTombstone ? null : random.bytes(randomInteger(RECORD_BYTES_MAX)).toBase64();
    const record = { writer: id, number, key, value };
    ledger.addSent(record);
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
   * Retries the pending batches, then sends new ones while `shouldContinue` returns true. Throws
   * `ConnectionError`, or `KafkaError` if a batch is rejected; later batches may still have been
   * appended.
   */
  async write(connection: ClientConnection, shouldContinue: () => boolean): Promise<void> {
    const retries = [...this.pending];
    const inFlight: Promise<void>[] = [];
    this.failed = 0;
    // A caller that retries must not see the responses to this attempt.
    await using _ = { [Symbol.asyncDispose]: async () => void await Promise.allSettled(inFlight) };
    while (retries.length > 0 || shouldContinue()) {
      if (retries.length === 0) await this.options.pace?.();
      const delivery = this.deliver(connection, retries.shift() ?? this.nextBatch());
      // If the connection fails, all deliveries fail. Only the first error is thrown.
      delivery.catch(() => {});
      inFlight.push(delivery);
      if (!this.hasWritten || inFlight.length === IN_FLIGHT_MAX) await inFlight.shift();
    }
    await Promise.all(inFlight);
  }

  private async deliver(connection: ClientConnection, batch: Batch): Promise<void> {
    const { topic, partition, ledger, onAcknowledged } = this.options;
    const { records, sent } = batch;
    const response = await connection.request(Produce, PRODUCE_VERSION, {
      acks: -1,
      timeoutMs: 30_000,
      topicData: [{ name: topic, partitionData: [{ index: partition, records }] }],
    });
    const [{ errorCode, errorMessage, baseOffset }] = response.responses[0].partitionResponses;
    // The broker caches the offsets of only the last five batches. It reports older ones as
    // duplicates.
    const isDuplicate = errorCode === ErrorCode.DUPLICATE_SEQUENCE_NUMBER;
    if (errorCode !== ErrorCode.NONE && !isDuplicate) this.failed++;
    if (!isDuplicate) requireNoError(errorCode, errorMessage);
    assertEquals(this.pending.indexOf(batch), this.failed, "batches are acknowledged in order");
    this.pending.splice(this.failed, 1);
    this.hasWritten = true;
    if (!isDuplicate) sent.forEach((record, i) => ledger.setOffset(idOf(record), baseOffset + i));
    onAcknowledged(sent.length);
  }
}
