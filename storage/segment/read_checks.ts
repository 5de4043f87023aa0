/** Keeps reads away from corrupt records. A failed check marks the segment for verification. */
import { BatchView, CorruptBatchError } from "../../protocol/records/batch.ts";
import { describeFault, faultOf, isInSequence, type OffsetRules } from "../recovery/batch_check.ts";
import { describeOffsets } from "../recovery/corruption.ts";
import type { Segment } from "./segment.ts";
import { DamagedReadError } from "./segment_integrity.ts";
import { type BatchPosition, offsetBefore, translateOffset } from "./segment_scan.ts";

/** The most that one read verifies on the event loop. It is the default size of a fetch. */
export const VERIFIED_BYTES_MAX = 1024 * 1024;

/** Verifying a read of up to this size costs little compared with its request. */
const SMALL_READ_BYTES_MAX = 64 * 1024;

let scratch = new Uint8Array(0);

/** Throws `DamagedReadError` unless `offset`, or by default the whole segment, may be read. */
export function requireIntact(segment: Segment, offset?: number): void {
  if (!segment.integrity.isDamaged) return;
  const { integrity, logPath } = segment;
  if (integrity.suspicion !== null) throw new DamagedReadError(integrity.suspicion);
  const range = offset === undefined ? integrity.damage[0] : integrity.damageAt(offset);
  if (range === undefined) return;
  throw new DamagedReadError(
    `${logPath} is corrupt at ${describeOffsets(range)}`,
    integrity.isLost,
  );
}

/** Like `translateOffset`, but throws `CorruptBatchError` instead of skipping lost records. */
export function firstBatchFrom(
  segment: Segment,
  offset: number,
  endOffset: number,
  contiguousFrom: number,
): BatchPosition | null {
  requireIntact(segment, offset);
  const first = translateOffset(segment, offset);
  const found = first?.baseOffset ?? endOffset;
  if (found > Math.max(offset, contiguousFrom) || (first?.lastOffset ?? -1) >= endOffset) {
    throw segment.suspect(`offset ${offset} is missing from ${segment.logPath}`);
  }
  return first;
}

/** What the batches of one segment must agree with. */
export interface ExpectedBatches extends OffsetRules {
  /** Returns the leader epoch of an offset, or -1 if it is unknown. */
  readonly epochAt: (offset: number) => number;
}

/** Whether the leader epoch cache contradicts a batch. */
export function hasOtherEpoch(batch: BatchView, { epochAt }: ExpectedBatches): boolean {
  const epoch = epochAt(batch.lastOffset);
  return epoch >= 0 && epoch !== batch.leaderEpoch;
}

/**
 * Verifies the complete batches in `bytes`, which were read at `position`, and returns the position
 * after them. Throws `CorruptBatchError`.
 */
export function verifyBytes(
  segment: Segment,
  bytes: Uint8Array,
  position: number,
  expected: ExpectedBatches,
): number {
  const { integrity } = segment;
  const checksEpochs = integrity.matchesEpochs && integrity.digestFrom === 0;
  const batch = new BatchView(bytes);
  try {
    for (let nextOffset = -1; batch.sizeIfComplete() >= 0; batch.moveTo(batch.end)) {
      const kind = faultOf(batch, nextOffset < 0 ? batch.baseOffset : nextOffset, expected) ??
        (checksEpochs && hasOtherEpoch(batch, expected) ? "epoch" : null);
      if (kind !== null) throw new CorruptBatchError(`the batch ${describeFault(kind)}`);
      if (batch.isEncrypted !== segment.isEncrypted) {
        throw new CorruptBatchError("its encryption differs from the first batch's");
      }
      nextOffset = batch.nextOffset;
    }
    return position + batch.at;
  } catch (error) {
    if (!(error instanceof CorruptBatchError)) throw error;
    throw segment.suspect(
      `position ${position + batch.at} of ${segment.logPath}: ${error.message}`,
    );
  }
}

/** Like `verifyBytes`, for the start of a range. Does nothing until that is cached. */
export function verifyRange(
  segment: Segment,
  position: number,
  length: number,
  expected: ExpectedBatches,
): number {
  const bytes = Math.min(length, VERIFIED_BYTES_MAX);
  if (!segment.isCached(position, bytes)) return position;
  if (scratch.length < bytes) scratch = new Uint8Array(Math.min(2 * bytes, VERIFIED_BYTES_MAX));
  return verifyBytes(segment, segment.view(position, bytes, scratch), position, expected);
}

/** Whether a read is small, or its bytes have come from the disk. Others stay zero-copy. */
export function isUnchecked(segment: Segment, position: number, length: number): boolean {
  if (segment.isInTail(position)) return false;
  return length <= SMALL_READ_BYTES_MAX ||
    segment.integrity.unchecked.includesAny(position, position + length);
}

/**
 * Throws `CorruptBatchError` unless the batch's base offset, which no CRC covers, follows the
 * previous batch.
 */
function requireInSequence(
  segment: Segment,
  { baseOffset, position }: BatchPosition,
  rules: OffsetRules,
): void {
  const nextOffset = offsetBefore(segment, position);
  if (nextOffset === null || isInSequence(baseOffset, nextOffset, rules)) return;
  throw segment.suspect(
    `position ${position} of ${segment.logPath}: the batch ${describeFault("offset")}`,
  );
}

/** Like `verifyRange`, and records it, because a waiting fetch repeats its read. */
export function verifyUnchecked(
  segment: Segment,
  first: BatchPosition,
  length: number,
  expected: ExpectedBatches,
): void {
  const { position, size, lastOffset } = first;
  const end = verifyRange(segment, position, length, expected);
  // A second batch confirms the offsets of the first, unless a gap between them is allowed.
  const isConfirmed = end > position + size &&
    lastOffset + 1 >= (expected.contiguousFrom ?? Infinity);
  if (!isConfirmed) requireInSequence(segment, first, expected);
  if (end > position) segment.integrity.unchecked.onVerified(position, end, segment.size);
}
