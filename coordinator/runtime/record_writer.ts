/**
 * What the commands of a shard record: replayed, gathered for a turn of the event loop, and appended
 * as one batch.
 */
import type { EncodedRecord } from "../../protocol/coordinator_record.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { BatchBuilder, type BatchOptions } from "../../protocol/records/builder.ts";
import type { TransactionContext } from "../../storage/producer/producer_checks.ts";
import { certainRoom, type EncodedTogether, encodeSome, encodeTogether } from "./batch_room.ts";
import type { CoordinatorLog } from "./coordinator_log.ts";
import type { RuntimeEnvironment } from "./runtime_environment.ts";
import { type CoordinatorShard, NO_PRODUCER_ID, type ProducerIdAndEpoch } from "./shard.ts";

/** What the writer needs to know of the partition whose records it writes. */
export interface WrittenShard<T> {
  readonly log: CoordinatorLog;
  readonly shard: CoordinatorShard<T>;
  /** Throws where the shard serves nothing. */
  readonly requireActive: () => void;
  /** Told when the state is ahead of the log: it cannot be used any more. */
  readonly onFailed: (error: unknown) => void;
}

export class RecordWriter<T, S extends CoordinatorShard<T>> {
  /** The offset of the next record, counting those that are not appended yet. */
  nextOffset = 0;
  private batch: BatchBuilder | null = null;
  private flushScheduled = false;

  constructor(
    private readonly written: WrittenShard<T>,
    private readonly environment: RuntimeEnvironment<T, S>,
  ) {}

  /** Replays records, and appends them in one batch. Throws before anything is changed. */
  append(records: readonly T[]): void {
    if (records.length === 0) return;
    this.requireWritable();
    this.appendTogether(records, this.encodeTogether(records));
  }

  /** What the log would refuse is not replayed first: the state would have to be loaded anew. */
  private requireWritable(): void {
    if (!this.written.log.isWritable) throw new KafkaError("NOT_ENOUGH_REPLICAS");
  }

  private encodeTogether(records: readonly T[]): EncodedTogether {
    const { format, compression } = this.environment;
    return encodeTogether(records, format, this.written.log.batchBytesMax, compression());
  }

  /** The same in as many batches as are needed. Where it throws, some may be recorded. */
  appendSeparably(records: readonly T[]): void {
    for (let from = 0; from < records.length;) {
      this.requireWritable();
      const together = encodeSome(records, from, this.environment.format, this.certainRoom);
      const to = from + together.encoded.length;
      this.appendTogether(records.slice(from, to), together);
      from = to;
    }
  }

  private get certainRoom(): number {
    return certainRoom(this.written.log.batchBytesMax, this.environment.compression());
  }

  /** What may be too large for a batch with others has one of its own. */
  private appendTogether(records: readonly T[], { encoded, bytes }: EncodedTogether): void {
    const { written: { shard, requireActive, onFailed }, environment } = this;
    const room = this.certainRoom;
    if (bytes > room) return this.appendApart(records, encoded);
    if (this.batch !== null && this.batch.recordBytes + bytes > room) this.flush();
    requireActive(); // The flush may have failed.
    const timestamp = environment.clock.now();
    try {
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

  /** Appends records of a producer's transaction at once, since the log may refuse the producer. */
  appendTransactional(
    records: readonly T[],
    producer: ProducerIdAndEpoch,
    transaction: TransactionContext,
  ): void {
    if (records.length === 0) return;
    const { producerId, producerEpoch } = producer;
    const { encoded } = this.encodeTogether(records);
    const options = { producerId, producerEpoch, transactional: true };
    this.appendApart(records, encoded, options, transaction);
  }

  /** Appends records as a batch of their own, which the log may refuse: nothing is changed then. */
  private appendApart(
    records: readonly T[],
    encoded: readonly EncodedRecord[],
    options: BatchOptions = {},
    transaction?: TransactionContext,
  ): void {
    const { compression, clock } = this.environment;
    const builder = new BatchBuilder({ compression: compression(), ...options });
    const timestamp = clock.now();
    for (const { key, value } of encoded) builder.append({ key, value, timestamp });
    this.appendAtOnce(builder.build(), transaction, () => {
      const { shard } = this.written;
      const { producerId = NO_PRODUCER_ID } = options;
      records.forEach((record, i) => shard.replay(record, this.nextOffset + i, producerId));
    });
  }

  /** Appends a batch behind what is recorded so far, and replays it once the log has taken it. */
  appendAtOnce(
    batch: Uint8Array,
    transaction: TransactionContext | undefined,
    replay: () => void,
  ): void {
    const { log, requireActive, onFailed } = this.written;
    this.requireWritable();
    this.flush();
    requireActive(); // The flush may have failed.
    const end = log.append(batch, transaction);
    try {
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

  /** Appends what was recorded since the last time, as one batch. */
  flush(): void {
    const { batch, written: { log, onFailed } } = this;
    if (batch === null) return;
    this.batch = null;
    try {
      const end = log.append(batch.build());
      if (end !== this.nextOffset) {
        throw new Error(`The log ends at ${end}, not ${this.nextOffset}`);
      }
    } catch (error) {
      onFailed(error);
    }
  }

  /** Forgets what is not appended. */
  abandon(): void {
    this.batch = null;
  }
}
