/**
 * Finding the next batch behind damaged bytes, and telling damage from what a crash tears off.
 *
 * Behind bytes that are wrong, any place may be the beginning of a batch: it is taken for one where a
 * plausible header stands, the checksum is right, and what follows is the end or a header again. So a
 * batch that is the value of a record is not taken for one of the log's.
 */
import { crc32c } from "../../lib/crypto/crc32c.ts";
import { BATCH_HEADER_BYTES, BatchView, MAGIC_V2 } from "../../protocol/records/batch.ts";
import type { BatchBytes } from "../segment/segment_scan.ts";
import type { BatchFault } from "./batch_check.ts";

/** Where in a batch the byte of its format stands, and what its checksum covers. */
const MAGIC_AT = 16;
const ATTRIBUTES_AT = 21;

/** How much is searched at once, in bytes: little at first, since the next batch is mostly near. */
const SEARCH_BYTES = 1024 * 1024;
const FIRST_SEARCH_BYTES = 64 * 1024;

/** A power loss leaves whole pages unwritten, which are zeros then. */
const PAGE_BYTES = 4096;
/** So many zeros at the end of a file are no chance, in bytes. */
const ZEROS_MIN = 64;
/** Nothing longer is looked at as one batch that may have a wrong length, in bytes. */
const ONE_BATCH_BYTES_MAX = 64 * 1024 * 1024;

/** A batch that is whole and right. */
export interface FoundBatch {
  readonly position: number;
  readonly baseOffset: number;
}

export interface SearchLimits {
  /** Offsets that a batch may have: from the first to before the second. */
  readonly nextOffset: number;
  readonly offsetLimit: number;
  /** Asked now and then; throws where nobody wants the answer any more. */
  readonly onProgress: (bytes: number) => void;
}

/** The first batch after a fault that is whole and right; null where there is none. */
export function findBatchAfter(
  bytes: BatchBytes,
  fault: BatchFault,
  limits: SearchLimits,
): FoundBatch | null {
  const { end, kind } = fault;
  if (end !== null) {
    const next = batchAt(bytes, end, limits);
    if (next !== null) return next;
    // Where a batch's own bytes are right, there is none within them.
    if (kind !== "checksum" || end === bytes.size) return search(bytes, end, limits);
  }
  return search(bytes, fault.position + 1, limits);
}

/** The first batch from `from` on that is whole and right. */
export function findBatchFrom(
  bytes: BatchBytes,
  from: number,
  limits: SearchLimits,
): FoundBatch | null {
  return batchAt(bytes, from, limits) ?? search(bytes, from, limits);
}

function search(bytes: BatchBytes, from: number, limits: SearchLimits): FoundBatch | null {
  let block = new Uint8Array(Math.min(FIRST_SEARCH_BYTES, Math.max(0, bytes.size - from)));
  for (let at = from; at + BATCH_HEADER_BYTES <= bytes.size;) {
    const batch = new BatchView(block);
    const read = bytes.readInto(block, at);
    if (read < BATCH_HEADER_BYTES) return null;
    const last = read - BATCH_HEADER_BYTES;
    for (let i = block.indexOf(MAGIC_V2, MAGIC_AT); i >= 0; i = block.indexOf(MAGIC_V2, i + 1)) {
      const start = i - MAGIC_AT;
      if (start > last) break;
      if (!isPlausible(batch.moveTo(start), limits)) continue;
      const position = at + start;
      const end = position + batch.size;
      if (end > bytes.size || !isBoundary(bytes, end, batch.nextOffset, limits)) continue;
      const found = batchAt(bytes, position, limits);
      if (found !== null) return found;
    }
    limits.onProgress(last + 1);
    at += last + 1;
    if (block.length < SEARCH_BYTES) {
      block = new Uint8Array(Math.min(SEARCH_BYTES, Math.max(block.length, bytes.size - at)));
    }
  }
  return null;
}

/** Whether the header that the view stands at may be one of the log's. */
function isPlausible(batch: BatchView, { nextOffset, offsetLimit }: SearchLimits): boolean {
  const { baseOffset, lastOffset } = batch;
  return batch.magic === MAGIC_V2 && batch.size >= BATCH_HEADER_BYTES &&
    baseOffset >= nextOffset && lastOffset >= baseOffset && lastOffset < offsetLimit &&
    batch.leaderEpoch >= -1 && batch.recordCount >= 0;
}

/** Whether a batch may end at `position`: at the end, before a header, or before zeros. */
function isBoundary(
  bytes: BatchBytes,
  position: number,
  nextOffset: number,
  limits: SearchLimits,
): boolean {
  const header = new Uint8Array(BATCH_HEADER_BYTES);
  if (bytes.readInto(header, position) < BATCH_HEADER_BYTES) return true;
  return isZero(header) || isPlausible(new BatchView(header), { ...limits, nextOffset });
}

/** The batch that begins at `position`, where it is whole and right. */
function batchAt(bytes: BatchBytes, position: number, limits: SearchLimits): FoundBatch | null {
  const header = new Uint8Array(BATCH_HEADER_BYTES);
  if (bytes.readInto(header, position) < BATCH_HEADER_BYTES) return null;
  const { size } = new BatchView(header);
  if (!isPlausible(new BatchView(header), limits) || position + size > bytes.size) return null;
  const whole = new Uint8Array(size);
  bytes.readInto(whole, position);
  limits.onProgress(size);
  const batch = new BatchView(whole);
  return batch.isValid ? { position, baseOffset: batch.baseOffset } : null;
}

/**
 * Whether the end of a segment, from a fault on, looks as a crash leaves what it was writing: a batch
 * that is cut short, or zeros where pages were not written. A batch that is all there is neither.
 */
export function isTornEnd(bytes: BatchBytes, { kind, position }: BatchFault): boolean {
  if (kind === "partial") return !isWholeButForLength(bytes, position);
  // The page may end within the header: what stands there for the format is none then.
  if (kind === "format") return isZeroFrom(bytes, position + MAGIC_AT, BATCH_HEADER_BYTES);
  const page = Math.floor((bytes.size - ZEROS_MIN) / PAGE_BYTES) * PAGE_BYTES;
  return isZeroFrom(bytes, Math.max(position, page), Infinity);
}

/**
 * Whether a page that the batch needs was never written: all of it is zeros. What lies behind `end`, where
 * the next whole batch begins, belongs to others.
 */
export function lacksPage(bytes: BatchBytes, fault: BatchFault, end: number): boolean {
  const { kind, position } = fault;
  if (kind === "offset") return false;
  // Where the header is none, a page of that is missing.
  const isHeaderWhole = kind === "checksum" || kind === "partial";
  const needed = Math.min(end, isHeaderWhole ? fault.end ?? end : position + BATCH_HEADER_BYTES);
  for (let page = position - position % PAGE_BYTES; page < needed; page += PAGE_BYTES) {
    if (page + PAGE_BYTES <= bytes.size && isZeroFrom(bytes, page, PAGE_BYTES)) return true;
  }
  return false;
}

/** Whether at most `bytesMax` bytes from `position` on are zeros. */
function isZeroFrom(bytes: BatchBytes, position: number, bytesMax: number): boolean {
  const part = new Uint8Array(Math.min(bytesMax, bytes.size - position));
  return isZero(part.subarray(0, bytes.readInto(part, position)));
}

/** Whether the checksum covers all bytes up to the end, whatever length the header says. */
function isWholeButForLength(bytes: BatchBytes, position: number): boolean {
  const length = bytes.size - position;
  if (length < BATCH_HEADER_BYTES || length > ONE_BATCH_BYTES_MAX) return false;
  const rest = new Uint8Array(length);
  bytes.readInto(rest, position);
  return new BatchView(rest).crc === crc32c(rest, ATTRIBUTES_AT);
}

function isZero(bytes: Uint8Array): boolean {
  return bytes.every((byte) => byte === 0);
}
