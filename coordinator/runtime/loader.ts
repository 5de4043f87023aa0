/**
 * Loads a shard by replaying its log from the start, in chunks, yielding to the event loop between
 * them.
 */
import type { Scheduler } from "../../lib/async/scheduler.ts";
import { runToCompletion, type Steps } from "../../lib/async/steps.ts";
import { Reader } from "../../protocol/codec/reader.ts";
import { ControlType } from "../../protocol/control_records/mod.ts";
import {
  type RecordSpans,
  UnknownCoordinatorRecordError,
} from "../../protocol/coordinator_record.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import {
  Compression,
  type CompressionId,
  decompress,
} from "../../protocol/records/compression/compression.ts";
import { MAX_DECOMPRESSED_BATCH_BYTES } from "../../protocol/records/read.ts";
import { RecordCursor } from "../../protocol/records/record_cursor.ts";
import type { CoordinatorLog } from "./coordinator_log.ts";
import { type CoordinatorShard, NO_PRODUCER_ID } from "./shard.ts";

/** The number of records to replay between yields. */
const RECORDS_PER_STEP = 256;

/** Decodes a record from the given key and value spans of the reader's bytes. */
export type RecordDecoder<T> = (reader: Reader, at: RecordSpans) => T;

export interface ReplayOptions<T> {
  readonly shard: CoordinatorShard<T>;
  readonly decode: RecordDecoder<T>;
  /**
   * Called for each record type or version from a newer Kafka. As in Kafka, these are skipped
   * (KIP-915).
   */
  readonly onUnknown: (error: UnknownCoordinatorRecordError) => void;
}

export interface LoadOptions<T> extends ReplayOptions<T> {
  readonly log: CoordinatorLog;
  /** The read size, in bytes. A larger batch is still read completely. */
  readonly bufferBytes: number;
  /** Returns false to cancel the load. */
  readonly shouldContinue: () => boolean;
}

/**
 * Replays the log to its end. Returns the number of records, or null if the load was canceled.
 * Throws if the log cannot be read.
 */
export function loadShard<T>(
  options: LoadOptions<T>,
  scheduler: Pick<Scheduler, "run">,
): number | null | Promise<number | null> {
  const replay = new LogReplay(options);
  const resume = (offset: number, loaded?: Uint8Array): number | null | Promise<number | null> => {
    const outcome = scheduler.run(replayCached(options, replay, offset, loaded));
    return outcome instanceof Promise ? outcome.then(proceed) : proceed(outcome);
  };
  const proceed = (outcome: number | null | PendingRead) => {
    if (outcome === null || typeof outcome === "number") return outcome;
    const { offset, bytes } = outcome;
    return bytes.then((loaded) => options.shouldContinue() ? resume(offset, loaded) : null);
  };
  return resume(options.log.startOffset);
}

/** A chunk that is being read from disk. */
interface PendingRead {
  readonly offset: number;
  readonly bytes: Promise<Uint8Array>;
}

/** Replays from `from` until a chunk is not cached. `loaded` is the first chunk, if it is known. */
function* replayCached<T>(
  { log, bufferBytes, shouldContinue }: LoadOptions<T>,
  replay: LogReplay<T>,
  from: number,
  loaded?: Uint8Array,
): Steps<number | null | PendingRead> {
  for (let offset = from; offset < log.endOffset;) {
    const bytes = (offset === from ? loaded : undefined) ?? log.read(offset, bufferBytes);
    if (bytes instanceof Promise) return { offset, bytes };
    if (bytes.length === 0) break;
    const next = yield* replay.replayChunkInSteps(bytes, offset);
    if (next === offset) throw new Error(`Failed to read a complete batch at offset ${offset}`);
    offset = next;
    yield;
    if (!shouldContinue()) return null;
  }
  return replay.records;
}

/**
 * Replays a log chunk by chunk. Batches with only one or two offset commits are common, so the
 * cursor and reader are reused across batches.
 */
export class LogReplay<T> {
  /** The number of records so far. */
  records = 0;
  private recordsSinceYield = 0;
  private readonly cursor = new RecordCursor();
  private reader = new Reader(new Uint8Array(0));

  constructor(private readonly options: ReplayOptions<T>) {}

  /**
   * Replays the complete batches in `bytes`, skipping records below offset `from`. Returns the
   * offset after them, or `from` if there is no complete batch.
   */
  replayChunk(bytes: Uint8Array, from: number): number {
    return runToCompletion(this.replayChunkInSteps(bytes, from));
  }

  /** Like `replayChunk`, but yields periodically. */
  *replayChunkInSteps(bytes: Uint8Array, from: number): Steps<number> {
    const batch = new BatchView(bytes);
    let next = from;
    for (let size = batch.sizeIfComplete(); size >= 0; size = batch.sizeIfComplete()) {
      this.startBatch(batch);
      if (batch.isControl) this.replayMarker(batch.producerId);
      else {
        const producerId = batch.isTransactional ? batch.producerId : NO_PRODUCER_ID;
        while (this.cursor.next()) {
          const offset = batch.baseOffset + this.cursor.offsetDelta;
          if (offset >= from) this.replayRecord(offset, producerId);
          if (++this.recordsSinceYield < RECORDS_PER_STEP) continue;
          this.recordsSinceYield = 0;
          yield;
        }
      }
      this.records += batch.recordCount;
      next = batch.nextOffset;
      batch.moveTo(batch.at + size);
    }
    return next;
  }

  private startBatch(batch: BatchView): void {
    const { bytes, recordsStart, end, recordCount } = batch;
    const compression = batch.compression as CompressionId;
    if (compression === Compression.NONE) {
      this.cursor.reset(bytes, recordsStart, end, recordCount);
      if (this.reader.bytes !== bytes) this.reader = new Reader(bytes);
    } else {
      const stored = bytes.subarray(recordsStart, end);
      const data = decompress(compression, stored, MAX_DECOMPRESSED_BATCH_BYTES);
      this.cursor.reset(data, 0, data.length, recordCount);
      this.reader = new Reader(data);
    }
  }

  private replayRecord(offset: number, producerId: number): void {
    const { cursor, reader, options: { shard, decode, onUnknown } } = this;
    if (!cursor.hasKey) return;
    try {
      shard.replay(decode(reader, cursor), offset, producerId);
    } catch (error) {
      if (!(error instanceof UnknownCoordinatorRecordError)) throw error;
      onUnknown(error);
    }
  }

  /** Replays a transaction marker. Compaction can leave a control batch without its record. */
  private replayMarker(producerId: number): void {
    const { cursor } = this;
    if (!cursor.next()) return;
    const { key } = cursor;
    const type = key === null || key.length < 4 ? -1 : (key[2] << 8) | key[3];
    const committed = type === ControlType.COMMIT;
    if (committed || type === ControlType.ABORT) {
      this.options.shard.replayEndTransaction(producerId, committed);
    }
  }
}
