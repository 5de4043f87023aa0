/**
 * Filters a batch during compaction (`MemoryRecords.filterTo` in Kafka; KIP-534 for the delete
 * horizon). Performs no I/O.
 */
import {
  BATCH_HEADER_BYTES,
  type BatchView,
  emptyBatch,
  NO_TIMESTAMP,
  rewriteBatchHeader,
} from "../../protocol/records/batch.ts";
import { Writer } from "../../protocol/codec/writer.ts";
import {
  compress,
  Compression,
  type CompressionId,
  type CompressionLevels,
  decompress,
} from "../../protocol/records/compression/compression.ts";
import { MAX_DECOMPRESSED_BATCH_BYTES } from "../../protocol/records/read.ts";
import { RecordCursor } from "../../protocol/records/record_cursor.ts";
import type { AbortedTransaction } from "../segment/transaction_index.ts";
import type { CleanedTransactions } from "./cleaned_transactions.ts";
import type { OffsetMap } from "./offset_map.ts";

/** Producer state that must remain recoverable from the log's batches after compaction. */
export interface ActiveProducer {
  readonly producerId: number;
  readonly producerEpoch: number;
  /**
   * The last offsets of the batches that the producer can retry; empty if the log has only a marker
   * from it. Kafka retains only the latest batch, so after a crash it rejects a retry of an earlier
   * one as out of order.
   */
  readonly lastOffsets: readonly number[];
  /** Set if the producer can also retry earlier batches, which a producer snapshot does not list. */
  readonly isIncomplete?: boolean;
}

export interface FilterRules {
  readonly map: OffsetMap;
  readonly transactions: CleanedTransactions;
  readonly producers: ReadonlyMap<number, ActiveProducer>;
  /**
   * The end of the cleaned range (exclusive). The batch that ends there is retained, even if empty.
   */
  readonly endOffset: number;
  readonly nowMs: number;
  readonly deleteRetentionMs: number;
  /** See `CleaningJob`. */
  readonly purgeLimit?: number;
  readonly compressionLevels: CompressionLevels;
}

/** An output buffer larger than this is not reused for the next batch. */
const REUSED_BUFFER_BYTES_MAX = 1024 * 1024;

/** Reserves space for the batch header. */
const HEADER_PLACEHOLDER = new Uint8Array(BATCH_HEADER_BYTES);

export class BatchFilter {
  recordsRead = 0;
  recordsRetained = 0;
  /** Records without a key, which are invalid in a compacted log and are dropped. */
  recordsWithoutKey = 0;
  private readonly cursor = new RecordCursor();
  private readonly writer = new Writer(64 * 1024);
  /** Start and end positions of each run of retained records, within the records section. */
  private readonly runs: number[] = [];
  private retained = 0;
  private retainedMaxTimestamp = NO_TIMESTAMP;
  private keepsTombstones = false;
  private purgedOffset = 0;
  /** Whether all retained timestamps are safe integers. */
  private hasExactTimes = true;

  constructor(private readonly rules: FilterRules) {}

  /**
   * Returns the filtered batch, or null to discard it. The bytes are valid until the next call, and
   * only as long as `batch` is.
   */
  filter(batch: BatchView): Uint8Array | null {
    const { transactions, endOffset } = this.rules;
    const isDiscardable = batch.isControl
      ? transactions.onControl(batch)
      : transactions.onData(batch);
    // Like a tombstone, a marker whose data was removed is retained until its delete horizon.
    const dropsAll = isDiscardable && (!batch.isControl || this.isPurgeable(batch));
    const mustRetain = this.holdsProducerState(batch) || batch.nextOffset === endOffset;
    if (dropsAll) {
      if (batch.isControl && batch.recordCount > 0) this.purgedOffset = batch.nextOffset;
      this.recordsRead += batch.recordCount;
      return mustRetain ? emptyBatch(batch) : null;
    }
    const stored = batch.bytes.subarray(batch.recordsStart, batch.end);
    const codec = batch.compression as CompressionId;
    const data = decompress(codec, stored, MAX_DECOMPRESSED_BATCH_BYTES);
    this.selectRecords(batch, data);
    this.recordsRead += batch.recordCount;
    this.recordsRetained += this.retained;
    if (this.retained === 0) return mustRetain ? emptyBatch(batch) : null;
    const setsHorizon = !batch.hasDeleteHorizon && this.hasExactTimes &&
      (this.keepsTombstones || (batch.isControl && isDiscardable));
    const isUnchanged = this.retained === batch.recordCount && !setsHorizon;
    if (isUnchanged) return batch.bytes.subarray(batch.at, batch.end);
    return this.rewrite(batch, codec, data, setsHorizon);
  }

  /** Returns the aborted transactions whose markers were retained since the last call. */
  takeAbortedTransactions(): AbortedTransaction[] {
    return this.rules.transactions.takeRetained();
  }

  /** Returns the offset after the last tombstone or marker purged since the last call, or 0. */
  takePurgedOffset(): number {
    const { purgedOffset } = this;
    this.purgedOffset = 0;
    return purgedOffset;
  }

  private isPurgeable({ hasDeleteHorizon, baseTimestamp, lastOffset }: BatchView): boolean {
    const { nowMs, purgeLimit = Infinity } = this.rules;
    return hasDeleteHorizon && baseTimestamp <= nowMs && lastOffset < purgeLimit;
  }

  /** Whether the batch is needed to recover its producer's sequence numbers or epoch. */
  private holdsProducerState(batch: BatchView): boolean {
    if (!batch.hasProducerId) return false;
    const producer = this.rules.producers.get(batch.producerId);
    if (producer === undefined) return false;
    return producer.lastOffsets.length > 0
      ? producer.lastOffsets.includes(batch.lastOffset)
      : batch.isControl && batch.producerEpoch === producer.producerEpoch;
  }

  /** Selects the records to retain. */
  private selectRecords(batch: BatchView, data: Uint8Array): void {
    const { cursor, runs } = this;
    const { baseOffset, baseTimestamp, isLogAppendTime, maxTimestamp, isControl } = batch;
    const keepsTombstones = !this.isPurgeable(batch);
    runs.length = 0;
    this.retained = 0;
    this.retainedMaxTimestamp = isLogAppendTime ? maxTimestamp : NO_TIMESTAMP;
    this.keepsTombstones = false;
    this.hasExactTimes = true;
    cursor.reset(data, 0, data.length, batch.recordCount);
    while (cursor.next()) {
      if (
        !isControl && !this.shouldRetain(data, baseOffset + cursor.offsetDelta, keepsTombstones)
      ) {
        continue;
      }
      this.retained++;
      if (cursor.valueLength < 0) this.keepsTombstones = true;
      const timestamp = isLogAppendTime ? maxTimestamp : baseTimestamp + cursor.timestampDelta;
      if (timestamp > this.retainedMaxTimestamp) this.retainedMaxTimestamp = timestamp;
      if (!Number.isSafeInteger(timestamp)) this.hasExactTimes = false;
      if (runs.length > 0 && runs[runs.length - 1] === cursor.start) {
        runs[runs.length - 1] = cursor.recordEnd;
      } else runs.push(cursor.start, cursor.recordEnd);
    }
  }

  private shouldRetain(data: Uint8Array, offset: number, keepsTombstones: boolean): boolean {
    const { cursor } = this;
    const { map } = this.rules;
    if (offset > map.latestOffset) return true;
    if (!cursor.hasKey) {
      this.recordsWithoutKey++;
      return false;
    }
    if (offset < map.get(data, cursor.keyStart, cursor.keyLength)) return false;
    if (cursor.valueLength >= 0 || keepsTombstones) return true;
    this.purgedOffset = offset + 1;
    return false;
  }

  private rewrite(
    batch: BatchView,
    codec: CompressionId,
    data: Uint8Array,
    setsHorizon: boolean,
  ): Uint8Array {
    const { nowMs, deleteRetentionMs, compressionLevels } = this.rules;
    const deleteHorizonMs = setsHorizon ? nowMs + deleteRetentionMs : null;
    const { writer } = this;
    writer.reset(REUSED_BUFFER_BYTES_MAX);
    if (codec === Compression.NONE) writer.raw(HEADER_PLACEHOLDER);
    if (deleteHorizonMs === null) this.copyRuns(data);
    else this.rebase(batch, data, deleteHorizonMs);
    let bytes = writer.finish();
    if (codec !== Compression.NONE) {
      const records = compress(codec, bytes, compressionLevels);
      bytes = new Uint8Array(BATCH_HEADER_BYTES + records.length);
      bytes.set(records, BATCH_HEADER_BYTES);
    }
    const { retained: recordCount, retainedMaxTimestamp: maxTimestamp } = this;
    rewriteBatchHeader(bytes, batch, {
      compression: codec,
      recordCount,
      maxTimestamp,
      deleteHorizonMs,
    });
    return bytes;
  }

  /** Copies the retained records verbatim. Their offset and timestamp deltas keep the same base. */
  private copyRuns(data: Uint8Array): void {
    const { runs, writer } = this;
    for (let i = 0; i < runs.length; i += 2) writer.raw(data.subarray(runs[i], runs[i + 1]));
  }

  /** Rewrites the retained records with timestamp deltas relative to the delete horizon. */
  private rebase(batch: BatchView, data: Uint8Array, deleteHorizonMs: number): void {
    const { runs, cursor, writer } = this;
    const { baseTimestamp, isLogAppendTime, maxTimestamp } = batch;
    let run = 0;
    cursor.reset(data, 0, data.length, batch.recordCount);
    while (run < runs.length && cursor.next()) {
      if (cursor.start < runs[run]) continue;
      const timestamp = isLogAppendTime ? maxTimestamp : baseTimestamp + cursor.timestampDelta;
      const rest = data.subarray(cursor.afterTimestamp, cursor.recordEnd);
      const delta = timestamp - deleteHorizonMs;
      writer.varint(1 + varlongBytes(delta) + rest.length);
      writer.int8(cursor.attributes);
      writer.varlong(delta);
      writer.raw(rest);
      if (cursor.recordEnd === runs[run + 1]) run += 2;
    }
  }
}

/** Returns the size of `value` as a zigzag varint, in bytes. */
function varlongBytes(value: number): number {
  const magnitude = value < 0 ? -value * 2 - 1 : value * 2;
  let bytes = 1;
  for (let limit = 128; magnitude >= limit; limit *= 128) bytes++;
  return bytes;
}
