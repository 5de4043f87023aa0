/**
 * Validates the headers, CRCs and offsets of a segment's batches, and describes the first invalid
 * one.
 */
import {
  BATCH_HEADER_BYTES,
  type BatchView,
  CorruptBatchError,
  MAGIC_V2,
} from "../../protocol/records/batch.ts";
import { type BatchBytes, scanBatches } from "../segment/segment_scan.ts";

/**
 * Why a batch is invalid:
 * - `partial`: it is shorter than its header specifies.
 * - `header`: the header is invalid.
 * - `checksum`: the CRC does not match.
 * - `offset`: its offsets are out of order or outside the segment's range.
 * - `epoch`: its leader epoch is out of order.
 * - `format`: it uses a message format from before Kafka 0.11.
 */
export type FaultKind = "partial" | "header" | "checksum" | "offset" | "epoch" | "format";

/** An incomplete or invalid batch. */
export interface BatchFault {
  readonly kind: FaultKind;
  readonly position: number;
  /** The end position according to the header, or null if that is unusable. */
  readonly end: number | null;
}

/** The valid prefix of a segment. */
export interface CheckedBatches {
  /** The position after the last valid batch. */
  readonly end: number;
  readonly nextOffset: number;
  /** The fault at `end`, or null if the segment ends there. */
  readonly fault: BatchFault | null;
}

/** The offsets that a segment's batches may have. */
export interface OffsetRules {
  /** Exclusive upper bound for offsets. */
  readonly offsetLimit: number;
  /** If set, a gap from this offset on is a fault. */
  readonly contiguousFrom?: number;
}

/** The position and offset at which validation starts. */
export interface CheckStart extends OffsetRules {
  readonly position: number;
  readonly nextOffset: number;
  /** If set, leader epochs must ascend and must not exceed it. */
  readonly leaderEpochMax?: number;
}

/** Allocating a buffer for each of thousands of small logs costs as much as reading them. */
const SPARE_BUFFER_BYTES = 256 * 1024;

/** Null while it is in use. */
let spareBuffer: Uint8Array | null = null;

/**
 * Visits the valid batches from `start`. Each batch is valid only during its visit. If only the
 * next batch reveals that a batch's offset is invalid, that batch has already been visited but is
 * still the fault.
 */
export function checkBatches(
  bytes: BatchBytes,
  start: CheckStart,
  visit: (batch: BatchView, position: number) => void,
): CheckedBatches {
  let end = start.position;
  let { nextOffset } = start;
  /** The previous batch if it skipped offsets, since its base offset may be the corrupt one. */
  let jump: { position: number; size: number; expectedOffset: number } | null = null;
  const { leaderEpochMax } = start;
  let epoch = -1;
  /** The latest batch that started a leader epoch. */
  let first = { position: -1, end: -1, nextOffset };
  const buffer = spareBuffer ?? new Uint8Array(SPARE_BUFFER_BYTES);
  spareBuffer = null;
  try {
    for (const { batch, position } of scanBatches(bytes, start.position, undefined, buffer)) {
      const kind = faultOf(batch, nextOffset, start);
      if (kind === "offset" && jump !== null && batch.baseOffset >= jump.expectedOffset) {
        const fault = faultAt("offset", jump.position, jump.position + jump.size);
        return { end: jump.position, nextOffset: jump.expectedOffset, fault };
      }
      if (kind !== null) {
        const fault = faultAt(kind, position, kind === "header" ? null : position + batch.size);
        return { end, nextOffset, fault };
      }
      if (leaderEpochMax !== undefined && batch.leaderEpoch !== epoch) {
        // If the epoch drops right after it has risen, either batch may be the corrupt one.
        const isLower = batch.leaderEpoch < epoch;
        const isAmbiguous = isLower && first.end === position;
        if (!isAmbiguous) first = { position, end: position + batch.size, nextOffset };
        epoch = batch.leaderEpoch;
        if (isLower || epoch > leaderEpochMax) {
          const fault = faultAt("epoch", first.position, position + batch.size);
          return { end: first.position, nextOffset: first.nextOffset, fault };
        }
      }
      visit(batch, position);
      jump = batch.baseOffset > nextOffset
        ? { position, size: batch.size, expectedOffset: nextOffset }
        : null;
      end = position + batch.size;
      nextOffset = batch.nextOffset;
    }
  } catch (error) {
    if (!(error instanceof CorruptBatchError)) throw error;
    return { end, nextOffset, fault: faultAt("header", end, null) };
  } finally {
    spareBuffer = buffer;
  }
  return { end, nextOffset, fault: end < bytes.size ? faultAt("partial", end, null) : null };
}

function faultAt(kind: FaultKind, position: number, end: number | null): BatchFault {
  return { kind, position, end };
}

/** Whether a batch may start at `baseOffset` if the previous batch ends before `nextOffset`. */
export function isInSequence(
  baseOffset: number,
  nextOffset: number,
  { contiguousFrom = Infinity }: OffsetRules,
): boolean {
  return baseOffset >= nextOffset && baseOffset <= Math.max(nextOffset, contiguousFrom);
}

/** Validates a complete batch that follows `nextOffset`. */
export function faultOf(
  batch: BatchView,
  nextOffset: number,
  rules: OffsetRules,
): FaultKind | null {
  if (batch.magic !== MAGIC_V2) return "format";
  if (batch.size < BATCH_HEADER_BYTES) return "header";
  if (!batch.isValid) return "checksum";
  const { baseOffset, lastOffset } = batch;
  const endsInRange = lastOffset >= baseOffset && lastOffset < rules.offsetLimit;
  return endsInRange && isInSequence(baseOffset, nextOffset, rules) ? null : "offset";
}

/** Describes a fault as a predicate that follows "the batch at position N". */
export function describeFault(kind: FaultKind): string {
  switch (kind) {
    case "partial":
      return "is incomplete";
    case "header":
      return "has an invalid header";
    case "checksum":
      return "has a CRC mismatch";
    case "offset":
      return "has out-of-order offsets";
    case "epoch":
      return "has an invalid leader epoch";
    case "format":
      return "uses an unsupported message format from before Kafka 0.11";
  }
}
