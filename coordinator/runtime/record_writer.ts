/**
 * Replays a shard's new records, accumulates them for one event loop iteration and appends them as
 * one batch.
 */
import { invariant } from "../../lib/invariant.ts";
import type { EncodedRecord } from "../../protocol/coordinator_record.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { BatchBuilder, type BatchOptions } from "../../protocol/records/builder.ts";
import type { TransactionContext } from "../../storage/producer/producer_checks.ts";
import {
  encodeAtomic,
  type EncodedRecords,
  encodeUpTo,
  guaranteedCapacity,
} from "./batch_capacity.ts";
import type { CoordinatorLog } from "./coordinator_log.ts";
import type { RuntimeEnvironment } from "./runtime_environment.ts";
import { type CoordinatorShard, NO_PRODUCER_ID, type ProducerIdAndEpoch } from "./shard.ts";

/** The shard and log that a `RecordWriter` writes to. */
export interface WriteTarget<T> {
  readonly log: CoordinatorLog;
  readonly shard: CoordinatorShard<T>;
  /** Throws if the shard is not active. */
  readonly requireActive: () => void;
  /** Called if the state is ahead of the log and must be discarded. */
  readonly onFailed: (error: unknown) => void;
}

export class RecordWriter<T, S extends CoordinatorShard<T>> {
  /** The offset of the next record, including records that are not yet appended. */
  nextOffset = 0;
  private batch: BatchBuilder | null = null;
  private flushScheduled = false;

  constructor(
    private readonly target: WriteTarget<T>,
    private readonly environment: RuntimeEnvironment<T, S>,
  ) {}

  /** Whether there are records that have been replayed, but not appended yet. */
  get hasPendingRecords(): boolean {
    return this.batch !== null;
  }

  /**
   * Replays records and appends them atomically. If they are rejected, it throws before changing
   * the state.
   */
  append(records: readonly T[]): void {
    if (records.length === 0) return;
    this.requireWritable();
    this.appendAtomic(records, this.encodeAtomic(records));
  }

  /** Check before replaying, because an append that fails afterward forces a reload. */
  private requireWritable(): void {
    if (!this.target.log.isWritable) throw new KafkaError("NOT_ENOUGH_REPLICAS");
  }

  private encodeAtomic(records: readonly T[]): EncodedRecords {
    const { format, compression } = this.environment;
    return encodeAtomic(records, format, this.target.log.batchBytesMax, compression());
  }

  /**
   * Like `append`, but splits the records across batches as needed. If it throws, some may have
   * been written.
   */
  appendNonAtomic(records: readonly T[]): void {
    for (let from = 0; from < records.length;) {
      this.requireWritable();
      const chunk = encodeUpTo(records, from, this.environment.format, this.capacity);
      const to = from + chunk.encoded.length;
      this.appendAtomic(records.slice(from, to), chunk);
      from = to;
    }
  }

  private get capacity(): number {
    return guaranteedCapacity(this.target.log.batchBytesMax, this.environment.compression());
  }

  /** Records that might not fit in a shared batch get a separate one. */
  private appendAtomic(records: readonly T[], { encoded, bytes }: EncodedRecords): void {
    const { target: { shard, requireActive, onFailed }, environment } = this;
    const capacity = this.capacity;
    if (bytes > capacity) return this.appendSeparateBatch(records, encoded);
    if (this.batch !== null && this.batch.recordBytes + bytes > capacity) this.flush();
    requireActive(); // The flush may have failed.
    const timestamp = environment.clock.now();
    try {
      invariant(encoded.length === records.length, "an atomic write includes all its records");
      encoded.forEach(({ key, value }, i) => {
        shard.replay(records[i], this.nextOffset, NO_PRODUCER_ID);
        this.batch ??= new BatchBuilder({ compression: environment.compression() });
        this.batch.append({ key, value, timestamp });
        this.nextOffset++;
      });
    } catch (error) {
      onFailed(error);
      throw error;
    }
    this.scheduleFlush();
  }

  /** Appends transactional records immediately, because the log may reject the producer. */
  appendTransactional(
    records: readonly T[],
    producer: ProducerIdAndEpoch,
    transaction: TransactionContext,
  ): void {
    if (records.length === 0) return;
    const { producerId, producerEpoch } = producer;
    const { encoded } = this.encodeAtomic(records);
    // The sequence is not checked, but Kafka's cleaner fails on a batch that has none.
    const options = { producerId, producerEpoch, baseSequence: 0, transactional: true };
    this.appendSeparateBatch(records, encoded, options, transaction);
  }

  /** Appends records as a separate batch. The state is unchanged if the log rejects it. */
  private appendSeparateBatch(
    records: readonly T[],
    encoded: readonly EncodedRecord[],
    options: BatchOptions = {},
    transaction?: TransactionContext,
  ): void {
    const { compression, clock } = this.environment;
    const builder = new BatchBuilder({ compression: compression(), ...options });
    const timestamp = clock.now();
    for (const { key, value } of encoded) builder.append({ key, value, timestamp });
    this.appendImmediately(builder.build(), transaction, () => {
      const { shard } = this.target;
      const { producerId = NO_PRODUCER_ID } = options;
      records.forEach((record, i) => shard.replay(record, this.nextOffset + i, producerId));
    });
  }

  /** Appends a batch after the pending records, and replays it once the log has accepted it. */
  appendImmediately(
    batch: Uint8Array,
    transaction: TransactionContext | undefined,
    replay: () => void,
  ): void {
    const { log, requireActive, onFailed } = this.target;
    this.requireWritable();
    this.flush();
    requireActive(); // The flush may have failed.
    const end = log.append(batch, transaction);
    try {
      invariant(end > this.nextOffset, "records are replayed in log order", end, this.nextOffset);
      replay();
      this.nextOffset = end;
    } catch (error) {
      onFailed(error);
      throw error;
    }
  }

  private scheduleFlush(): void {
    if (this.flushScheduled) return;
    this.flushScheduled = true;
    const { clock, defer, appendLingerMs } = this.environment;
    const lingerMs = appendLingerMs();
    const run = () => {
      this.flushScheduled = false;
      this.flush();
    };
    if (lingerMs > 0) clock.schedule(lingerMs, run);
    else defer(run);
  }

  /** Appends the pending records as one batch. */
  flush(): void {
    const { batch, target: { log, onFailed } } = this;
    if (batch === null) return;
    this.batch = null;
    try {
      const end = log.append(batch.build());
      if (end !== this.nextOffset) {
        throw new Error(`Unexpected log end offset ${end}: expected ${this.nextOffset}`);
      }
    } catch (error) {
      onFailed(error);
    }
  }

  /** Drops the pending records. */
  abandon(): void {
    this.batch = null;
  }
}
