/** The prefetched batches of one partition. They stay compressed, except for the one that is being read. */
import { Buffer } from "node:buffer";
import { EpochRanges } from "../../../client/consumer/epoch_ranges.ts";
import type { FetchedBatches } from "../../../client/consumer/fetch.ts";
import { TransactionOutcomes } from "../../../client/consumer/transactions.ts";
import type { BatchView } from "../../../protocol/records/batch.ts";
import {
  type CompressionId,
  decompress,
} from "../../../protocol/records/compression/compression.ts";
import { batchesOf, MAX_DECOMPRESSED_BATCH_BYTES } from "../../../protocol/records/read.ts";
import { InvalidRecordError, RecordCursor } from "../../../protocol/records/record_cursor.ts";

/** The estimated memory of a batch's objects. */
const BATCH_OVERHEAD_BYTES = 200;
const NO_DATA: Buffer = Buffer.alloc(0);
export const UNKNOWN = -1;

export class RecordBuffer {
  /** All records before this offset were taken. */
  position = UNKNOWN;
  /** The leader epoch of the offset before `position`. */
  epoch = UNKNOWN;
  readonly epochs = new EpochRanges();
  /** The offset of the last record that was taken. */
  lastTaken = UNKNOWN;
  /** The next offset to fetch. */
  end = UNKNOWN;
  bytes = 0;
  decompressedBytes = 0;
  /** Whether the batch at `end` failed its CRC check. */
  isCorrupt = false;
  /** These three describe the record that `peek` found. */
  readonly cursor = new RecordCursor();
  data = NO_DATA;
  offset = UNKNOWN;

  private readonly batches: BatchView[] = [];
  private index = 0;
  private endEpoch = UNKNOWN;
  private baseOffset = 0;
  private baseTimestamp = 0;
  private isLogAppendTime = false;
  private batchEpoch = UNKNOWN;

  /**
   * Adds the response to a fetch at `offset`, without its markers and aborted transactions. Does nothing, and returns
   * false, if `advance` rejects the next offset to fetch.
   */
  append(offset: number, response: FetchedBatches, advance: (end: number) => boolean): boolean {
    const { bytes, aborted, lastStableOffset } = response;
    // A small view would retain the whole response.
    const isSmall = bytes.length < bytes.buffer.byteLength / 2;
    const all = [...batchesOf(isSmall ? new Uint8Array(bytes) : bytes)];
    const corruptAt = all.findIndex((batch) => !batch.isValid);
    if (corruptAt >= 0) all.length = corruptAt;
    const end = Math.max(offset, all.at(-1)?.nextOffset ?? offset);
    if (!advance(end)) return false;
    // A gap means that the records before `offset` were deleted, and the first batch may still contain some.
    if (this.end !== offset && this.batches.length === 0) this.position = offset;
    if (this.end !== end) {
      this.endEpoch = end > offset ? all.at(-1)!.leaderEpoch : this.epochs.before(end);
    }
    this.end = end;
    this.isCorrupt = corruptAt >= 0;
    const outcomes = new TransactionOutcomes(aborted, lastStableOffset);
    for (const batch of all) {
      this.epochs.add(batch.baseOffset, batch.nextOffset, batch.leaderEpoch);
      if (outcomes.of(batch) === "aborted" || batch.isControl || batch.nextOffset <= offset) {
        continue;
      }
      this.batches.push(batch);
      this.bytes += batch.size + BATCH_OVERHEAD_BYTES;
    }
    return true;
  }

  /** True if `peek` would find nothing. */
  get isDrained(): boolean {
    return !this.isCorrupt && (this.batches.at(-1)?.nextOffset ?? UNKNOWN) <= this.position;
  }

  /** The leader epoch of the first buffered batch. */
  get firstEpoch(): number {
    return this.batches[0]?.leaderEpoch ?? UNKNOWN;
  }

  get timestamp(): number {
    return this.baseTimestamp + (this.isLogAppendTime ? 0 : this.cursor.timestampDelta);
  }

  /** Finds the next record, or else moves `position` past any trailing markers. Throws if the batch is corrupt. */
  peek(): boolean {
    const { cursor } = this;
    while (this.offset < this.position) {
      if (cursor.next()) this.offset = this.baseOffset + cursor.offsetDelta;
      else if (!this.openNext()) return false;
    }
    return this.offset !== UNKNOWN;
  }

  /** Moves past the record that `peek` found. */
  take(): void {
    this.lastTaken = this.offset;
    this.position = this.offset + 1;
    this.epoch = this.batchEpoch;
  }

  private openNext(): boolean {
    if (this.index === this.batches.length) {
      if (this.isCorrupt) throw new InvalidRecordError("The batch failed its CRC check");
      this.position = this.end;
      this.epoch = this.endEpoch;
      return false;
    }
    const batch = this.batches[this.index++];
    const stored = batch.bytes.subarray(batch.recordsStart, batch.end);
    const data = decompress(
      batch.compression as CompressionId,
      stored,
      MAX_DECOMPRESSED_BATCH_BYTES,
    );
    this.decompressedBytes = data === stored ? 0 : data.length;
    this.data = Buffer.from(data.buffer, data.byteOffset, data.length);
    this.cursor.reset(data, 0, data.length, batch.recordCount);
    this.baseOffset = batch.baseOffset;
    this.batchEpoch = batch.leaderEpoch;
    this.isLogAppendTime = batch.isLogAppendTime;
    this.baseTimestamp = this.isLogAppendTime ? batch.maxTimestamp : batch.baseTimestamp;
    return true;
  }

  /** Frees the decompressed batch. The next `peek` opens it again. */
  closeBatch(): void {
    this.data = NO_DATA;
    this.cursor.reset(NO_DATA, 0, 0, 0);
    this.offset = UNKNOWN;
    this.index = this.decompressedBytes = 0;
  }

  /** Returns to a record that was taken since the last `trim`. */
  returnTo(offset: number): void {
    this.position = offset;
    this.epoch = this.lastTaken = UNKNOWN;
    this.closeBatch();
  }

  /** Frees the batches before `position`. */
  trim(): void {
    const { batches } = this;
    let count = 0;
    while (count < batches.length && batches[count].nextOffset <= this.position) {
      this.bytes -= batches[count++].size + BATCH_OVERHEAD_BYTES;
    }
    batches.splice(0, count);
    this.index -= count;
    if (this.index <= 0) this.closeBatch();
  }

  /** Drops the batches that extend past `offset`, which must not be before `position`. */
  truncate(offset: number, endEpoch: number = UNKNOWN): void {
    const { batches } = this;
    while (batches.length > 0 && batches.at(-1)!.nextOffset > offset) {
      const batch = batches.pop()!;
      this.bytes -= batch.size + BATCH_OVERHEAD_BYTES;
      offset = Math.max(this.position, Math.min(offset, batch.baseOffset));
    }
    this.end = offset;
    this.endEpoch = endEpoch === UNKNOWN ? this.epochs.before(offset) : endEpoch;
    this.isCorrupt = false;
    this.closeBatch();
  }
}
