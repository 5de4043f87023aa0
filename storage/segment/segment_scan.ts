/**
 * Walking the batches of a segment: by their headers only, or whole.
 */
import {
  BATCH_HEADER_BYTES,
  BatchView,
  CorruptBatchError,
  LOG_OVERHEAD_BYTES,
} from "../../protocol/records/batch.ts";
import { readRecords } from "../../protocol/records/read.ts";
import { type BatchCipher, KEYLESS } from "../encryption/batch_cipher.ts";
import type { Segment } from "./segment.ts";

/** Where a batch stands in its segment. */
export interface BatchPosition {
  readonly baseOffset: number;
  readonly lastOffset: number;
  readonly position: number;
  readonly size: number;
}

/** Bytes of whole batches one after the other: a segment, or a file. */
export interface BatchBytes {
  readonly size: number;
  /** Reads into `target` from `position` on; fewer bytes than it takes only at the end. */
  readInto(target: Uint8Array, position: number): number;
}

/** How much is read at once where only headers are wanted, in bytes. */
const HEADER_SCAN_BYTES = 8 * 1024;

/** How much is read at once where whole batches are wanted; a larger batch is read in one piece. */
const WHOLE_SCAN_BYTES = 1024 * 1024;

const headerScratch = new Uint8Array(HEADER_SCAN_BYTES);

/**
 * The first batch, from `position` on, whose last offset is at or after `offset`; null at the end.
 * Reads headers only; a batch that is not whole ends the walk. Throws `CorruptBatchError` for a
 * length that no batch has: what follows it cannot be found.
 */
export function findBatch(
  segment: Segment,
  offset: number,
  position: number,
): BatchPosition | null {
  return walkHeaders(segment, position, ({ lastOffset }) => lastOffset >= offset);
}

/** The first batch from `position` on whose header is what is looked for; null at the end. */
function walkHeaders(
  segment: Segment,
  position: number,
  isWanted: (batch: BatchView, position: number) => boolean,
): BatchPosition | null {
  let at = position;
  while (at + BATCH_HEADER_BYTES <= segment.size) {
    const bytes = segment.view(at, HEADER_SCAN_BYTES, headerScratch);
    if (bytes.length < BATCH_HEADER_BYTES) return null;
    const batch = new BatchView(bytes);
    let inBlock = 0;
    while (inBlock + BATCH_HEADER_BYTES <= bytes.length) {
      batch.moveTo(inBlock);
      const { size } = batch;
      if (size < BATCH_HEADER_BYTES) {
        throw new CorruptBatchError(`There is no batch at ${at + inBlock} of ${segment.logPath}`);
      }
      if (at + inBlock + size > segment.size) return null;
      if (isWanted(batch, at + inBlock)) {
        const { baseOffset, lastOffset } = batch;
        return { baseOffset, lastOffset, position: at + inBlock, size };
      }
      inBlock += size;
    }
    at += inBlock;
  }
  return null;
}

/** The batch that holds `offset`, or the first one after it; null where the segment has neither. */
export function translateOffset(segment: Segment, offset: number): BatchPosition | null {
  return findBatch(segment, offset, segment.indexes.lookup(offset).position);
}

/** Where the whole batches of a segment end. */
export interface SegmentEnd {
  /** The offset after the last batch; the segment's base offset where there is none. */
  readonly nextOffset: number;
  readonly position: number;
}

/**
 * The end of the segment's batches, found from its last index entry on by their headers.
 * Throws `CorruptBatchError` for a length that no batch has.
 */
export function readEnd(segment: Segment): SegmentEnd {
  const { offset, position } = segment.indexes.last;
  let end = { nextOffset: position === 0 ? segment.baseOffset : offset, position };
  walkHeaders(segment, position, ({ nextOffset, size }, at) => {
    end = { nextOffset, position: at + size };
    return false;
  });
  return end;
}

/**
 * Whether the batches from the last index entry on have valid checksums. Their headers alone would not
 * reveal a tail that reads as zeros from within the last batch. Throws `CorruptBatchError` like `readEnd`.
 */
export function isTailValid(segment: Segment): boolean {
  for (const { batch } of scanBatches(segment, segment.indexes.last.position, HEADER_SCAN_BYTES)) {
    if (!batch.isValid) return false;
  }
  return true;
}

/** The offset after the last batch of the segment; its base offset where it is empty. */
export function readNextOffset(segment: Segment): number {
  return readEnd(segment).nextOffset;
}

/**
 * Walks whole batches from `position` on. The views are valid until the next step.
 * Ends before a batch that is not whole; throws `CorruptBatchError` for a header that no batch has.
 */
export function* scanBatches(
  segment: BatchBytes,
  position: number,
  bytesAtOnce = WHOLE_SCAN_BYTES,
): Generator<{ batch: BatchView; position: number }> {
  let scratch: Uint8Array = new Uint8Array(Math.min(bytesAtOnce, segment.size - position));
  let at = position;
  while (at < segment.size) {
    const bytes = scratch.subarray(0, segment.readInto(scratch, at));
    const batch = new BatchView(bytes);
    let inBlock = 0;
    for (;;) {
      batch.moveTo(inBlock);
      const size = batch.wholeSize();
      if (size < 0) break;
      yield { batch, position: at + inBlock };
      inBlock += size;
    }
    at += inBlock;
    if (inBlock > 0) continue;
    if (bytes.length < LOG_OVERHEAD_BYTES) return;
    const needed = batch.moveTo(0).size;
    // Where all of it was asked for, the file is shorter than it is said to be.
    if (needed <= scratch.length || at + needed > segment.size) return;
    scratch = new Uint8Array(needed);
  }
}

/** A record found by its time. */
export interface TimestampedOffset {
  readonly timestamp: number;
  readonly offset: number;
  readonly leaderEpoch: number;
}

/**
 * The first record at or after `timestamp`, with an offset at or after `startOffset`.
 * Throws `CorruptBatchError` where a batch on the way is damaged, `MissingKeyError` where it is encrypted
 * with a key that is not there.
 */
export function findByTimestamp(
  segment: Segment,
  timestamp: number,
  startOffset: number,
  cipher: BatchCipher = KEYLESS,
): TimestampedOffset | null {
  const indexed = segment.indexes.lookupTime(timestamp);
  const from = segment.indexes.lookup(Math.max(indexed.offset, startOffset)).position;
  for (const { batch } of scanBatches(segment, from)) {
    if (batch.maxTimestamp < timestamp) continue;
    for (const record of readRecords(cipher.opened(batch))) {
      if (record.timestamp >= timestamp && record.offset >= startOffset) {
        return {
          timestamp: record.timestamp,
          offset: record.offset,
          leaderEpoch: batch.leaderEpoch,
        };
      }
    }
  }
  return null;
}

/** The first record that carries the segment's largest timestamp. */
export function findMaxTimestamp(
  segment: Segment,
  cipher: BatchCipher = KEYLESS,
): TimestampedOffset | null {
  const { timestamp, offset } = segment.indexes.largestTime;
  const from = segment.indexes.lookup(offset).position;
  for (const { batch } of scanBatches(segment, from)) {
    if (batch.maxTimestamp !== timestamp) continue;
    const record = readRecords(cipher.opened(batch))
      .find((found) => found.timestamp === timestamp);
    if (record !== undefined) {
      return { timestamp, offset: record.offset, leaderEpoch: batch.leaderEpoch };
    }
  }
  return null;
}
