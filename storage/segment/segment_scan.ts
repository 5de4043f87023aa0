/** Scans the batches of a segment, reading either only the headers or entire batches. */
import { runToCompletion, type Steps } from "../../lib/async/steps.ts";
import {
  BATCH_HEADER_BYTES,
  BatchView,
  CorruptBatchError,
  LOG_OVERHEAD_BYTES,
} from "../../protocol/records/batch.ts";
import { decompressBatch } from "../../protocol/records/read.ts";
import { RecordCursor } from "../../protocol/records/record_cursor.ts";
import { type BatchCipher, KEYLESS } from "../encryption/batch_cipher.ts";
import type { Segment } from "./segment.ts";
import type { SegmentIntegrity } from "./segment_integrity.ts";

/** The location of a batch in its segment. */
export interface BatchPosition {
  readonly baseOffset: number;
  readonly lastOffset: number;
  readonly position: number;
  readonly size: number;
}

/** A sequence of batches, such as a segment or a file. */
export interface BatchBytes {
  readonly size: number;
  /** Reads from `position` into `target`. The returned count is short only at the end. */
  readInto(target: Uint8Array, position: number): number;
}

/** The read size for scanning headers. */
const HEADER_SCAN_BYTES = 8 * 1024;

/** The read size for scanning entire batches. A larger batch is read in a single call. */
const BATCH_SCAN_BYTES = 1024 * 1024;

/** The read size for a timestamp lookup, which usually ends within one index interval. */
const LOOKUP_SCAN_BYTES = 64 * 1024;

const headerScratch = new Uint8Array(HEADER_SCAN_BYTES);

/**
 * Returns the first batch from `position` whose last offset is at least `offset`, or null if there
 * is none. Reads only headers and stops at a partial batch. Throws `CorruptBatchError` for an
 * invalid length, because later batches cannot be located.
 */
export function findBatch(
  segment: Segment,
  offset: number,
  position: number,
): BatchPosition | null {
  return walkHeaders(segment, position, ({ lastOffset }) => lastOffset >= offset);
}

/** Returns the first batch from `position` whose header matches, or null if there is none. */
function walkHeaders(
  segment: Segment,
  position: number,
  matches: (batch: BatchView, position: number) => boolean,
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
        throw invalidLength(segment, at + inBlock);
      }
      if (at + inBlock + size > segment.size) {
        if (segment.isMonitored) throw invalidLength(segment, at + inBlock);
        return null;
      }
      if (matches(batch, at + inBlock)) {
        const { baseOffset, lastOffset } = batch;
        return { baseOffset, lastOffset, position: at + inBlock, size };
      }
      inBlock += size;
    }
    at += inBlock;
  }
  return null;
}

function invalidLength(segment: Segment, position: number): CorruptBatchError {
  return segment.suspect(`Invalid batch length at position ${position} of ${segment.logPath}`);
}

/**
 * Returns the batch that contains `offset` or the next batch, or null if there is neither. A damaged
 * range counts as one batch.
 */
export function translateOffset(segment: Segment, offset: number): BatchPosition | null {
  if (segment.integrity.damage.length > 0) return translateAroundDamage(segment, offset);
  const position = segment.scanStart(offset);
  const found = findBatch(segment, offset, position);
  if (position > 0 && found?.position === position && found.baseOffset > offset) {
    throw segment.suspect(`The index of ${segment.logPath} points past offset ${offset}`);
  }
  return found;
}

function translateAroundDamage(segment: Segment, offset: number): BatchPosition | null {
  const { integrity, indexes } = segment;
  const range = integrity.damageAt(offset);
  if (range !== undefined) {
    const { firstOffset, nextOffset, position, end } = range;
    return { baseOffset: firstOffset, lastOffset: nextOffset - 1, position, size: end - position };
  }
  const after = integrity.damage.findLast(({ nextOffset }) => nextOffset <= offset)?.end ?? 0;
  return findBatch(segment, offset, Math.max(after, indexes.lookup(offset).position));
}

/**
 * Returns the offset after the batch that ends at `position`, or the segment's base offset for
 * position 0. Returns null if a corrupt range ends there.
 */
export function offsetBefore(segment: Segment, position: number): number | null {
  const damageEnd = segment.integrity.damage.findLast(({ end }) => end <= position)?.end;
  if (damageEnd === position) return null;
  if (position === 0) return segment.baseOffset;
  const from = Math.max(damageEnd ?? 0, segment.indexes.floorPosition(position - 1));
  const previous = walkHeaders(segment, from, ({ size }, at) => at + size >= position);
  if (previous === null || previous.position + previous.size !== position) {
    throw invalidLength(segment, previous?.position ?? from);
  }
  return previous.lastOffset + 1;
}

/** The end of a segment's last complete batch. */
export interface SegmentEnd {
  /** The offset after the last batch, or the base offset if the segment is empty. */
  readonly nextOffset: number;
  readonly position: number;
}

/**
 * Finds the end of a segment by scanning headers from its last index entry. Throws
 * `CorruptBatchError` for an invalid length.
 */
export function readEnd(segment: Segment): SegmentEnd {
  const { offset, position } = segment.indexes.last;
  let end = { nextOffset: position === 0 ? segment.baseOffset : offset, position };
  const range = segment.integrity.damage.at(-1);
  if (range !== undefined && range.end > position) {
    end = { nextOffset: range.nextOffset, position: range.end };
  }
  walkHeaders(segment, end.position, ({ nextOffset, size }, at) => {
    end = { nextOffset, position: at + size };
    return false;
  });
  return end;
}

/**
 * Whether the batches from the last index entry on have valid checksums. Their headers alone would
 * not reveal a tail that reads as zeros from within the last batch. Throws `CorruptBatchError` like
 * `readEnd`.
 */
export function isTailValid(segment: Segment): boolean {
  for (const { batch } of scanBatches(segment, segment.indexes.last.position, HEADER_SCAN_BYTES)) {
    if (!batch.isValid) return false;
  }
  return true;
}

/** Returns the offset after the last batch, or the base offset if the segment is empty. */
export function readNextOffset(segment: Segment): number {
  return readEnd(segment).nextOffset;
}

/**
 * Yields the complete batches from `position`, stopping at a partial batch. Each view is valid
 * until the next iteration. Throws `CorruptBatchError` for an invalid header.
 * @param buffer Is used for reading if it is large enough.
 */
export function* scanBatches(
  segment: BatchBytes,
  position: number,
  readBytes = BATCH_SCAN_BYTES,
  buffer?: Uint8Array,
): Generator<{ batch: BatchView; position: number }> {
  const length = Math.min(readBytes, segment.size - position);
  let scratch = buffer !== undefined && length <= buffer.length
    ? buffer.subarray(0, length)
    : new Uint8Array(length);
  let at = position;
  while (at < segment.size) {
    const bytes = scratch.subarray(0, segment.readInto(scratch, at));
    const batch = new BatchView(bytes);
    let inBlock = 0;
    for (;;) {
      batch.moveTo(inBlock);
      const size = batch.sizeIfComplete();
      if (size < 0) break;
      yield { batch, position: at + inBlock };
      inBlock += size;
    }
    at += inBlock;
    if (inBlock > 0) continue;
    if (bytes.length < LOG_OVERHEAD_BYTES) return;
    const needed = batch.moveTo(0).size;
    // If the buffer was large enough for the batch, the file is shorter than its reported size.
    if (needed <= scratch.length || at + needed > segment.size) return;
    scratch = new Uint8Array(needed);
  }
}

/** The batches of a segment, some of which may be corrupt. */
export interface MonitoredBatches extends BatchBytes {
  readonly logPath: string;
  readonly integrity: Pick<SegmentIntegrity, "damage">;
  /** See `Segment.suspect`. */
  suspect(reason: string): CorruptBatchError;
}

/** Like `scanBatches`, but skips known damage, and throws for an incomplete batch or invalid CRC. */
export function* intactBatches(
  segment: MonitoredBatches,
  position: number,
  readBytes?: number,
): Generator<{ batch: BatchView; position: number }> {
  let at = position;
  for (const gap of [...segment.integrity.damage, { position: segment.size, end: segment.size }]) {
    const size = Math.max(at, gap.position);
    const readInto = (target: Uint8Array, from: number) =>
      segment.readInto(target.subarray(0, size - from), from);
    try {
      for (const found of scanBatches({ size, readInto }, at, readBytes)) {
        if (found.batch.size < BATCH_HEADER_BYTES || !found.batch.isValid) break;
        at += found.batch.size;
        yield found;
      }
    } catch (error) {
      if (!(error instanceof CorruptBatchError)) throw error;
    }
    if (at < size) throw segment.suspect(`Invalid batch at position ${at} of ${segment.logPath}`);
    at = Math.max(at, gap.end);
  }
}

/** The result of a timestamp lookup. */
export interface TimestampedOffset {
  readonly timestamp: number;
  readonly offset: number;
  readonly leaderEpoch: number;
}

export type RecordTest = (timestamp: number, offset: number) => boolean;

/** Returns the first record of a decrypted batch that passes the test, or null. */
export type BatchSearch = (batch: BatchView, test: RecordTest) => TimestampedOffset | null;

const RECORDS_PER_STEP = 1024;

/** Like a `BatchSearch`, for an uncompressed batch. Throws `InvalidRecordError`. */
export function* findRecord(batch: BatchView, test: RecordTest): Steps<TimestampedOffset | null> {
  const { baseOffset, baseTimestamp, isLogAppendTime, maxTimestamp, leaderEpoch } = batch;
  const { bytes, recordsStart, end, recordCount } = batch;
  const cursor = new RecordCursor().reset(bytes, recordsStart, end, recordCount);
  for (let count = 1; cursor.next(); count++) {
    const timestamp = isLogAppendTime ? maxTimestamp : baseTimestamp + cursor.timestampDelta;
    const offset = baseOffset + cursor.offsetDelta;
    if (test(timestamp, offset)) return { timestamp, offset, leaderEpoch };
    if (count % RECORDS_PER_STEP === 0) yield;
  }
  return null;
}

export const searchInline: BatchSearch = (batch, test) =>
  runToCompletion(findRecord(decompressBatch(batch), test));

/**
 * Returns the first record at or after both `timestamp` and `startOffset`, or null. Throws
 * `CorruptBatchError` if a scanned batch is corrupt, and `MissingKeyError` if its encryption key is
 * missing.
 */
export function findByTimestamp(
  segment: Segment,
  timestamp: number,
  startOffset: number,
  cipher: BatchCipher = KEYLESS,
  search: BatchSearch = searchInline,
): TimestampedOffset | null {
  const indexed = segment.indexes.lookupTime(timestamp);
  const from = segment.indexes.lookup(Math.max(indexed.offset, startOffset)).position;
  for (const { batch } of intactBatches(segment, from, LOOKUP_SCAN_BYTES)) {
    if (batch.maxTimestamp < timestamp) continue;
    const found = search(
      cipher.decrypted(batch),
      (time, offset) => time >= timestamp && offset >= startOffset,
    );
    if (found !== null) return found;
  }
  return null;
}

/** Returns the first record with the segment's max timestamp, or null if there is none. */
export function findMaxTimestamp(
  segment: Segment,
  cipher: BatchCipher = KEYLESS,
  search: BatchSearch = searchInline,
): TimestampedOffset | null {
  const { timestamp, offset } = segment.indexes.largestTime;
  const from = segment.indexes.lookup(offset).position;
  for (const { batch } of intactBatches(segment, from, LOOKUP_SCAN_BYTES)) {
    if (batch.maxTimestamp !== timestamp) continue;
    const found = search(cipher.decrypted(batch), (time) => time === timestamp);
    if (found !== null) return found;
  }
  return null;
}
