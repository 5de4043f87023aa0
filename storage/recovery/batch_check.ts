/**
 * Walking the batches of a segment with everything checked that their headers and checksums can tell,
 * and saying what is wrong with the first one that is not whole and right.
 */
import {
  BATCH_HEADER_BYTES,
  type BatchView,
  CorruptBatchError,
  MAGIC_V2,
} from "../../protocol/records/batch.ts";
import { type BatchBytes, scanBatches } from "../segment/segment_scan.ts";

/**
 * What is wrong with a batch: there is less of it than its header says (`partial`), the header is none
 * (`header`), the checksum is not that of its bytes (`checksum`), the offsets do not follow those
 * before them or are not within the segment's (`offset`), it is of a format from before Kafka 0.11
 * (`format`).
 */
export type FaultKind = "partial" | "header" | "checksum" | "offset" | "format";

/** A batch that is not whole and right. */
export interface BatchFault {
  readonly kind: FaultKind;
  readonly position: number;
  /** Where it ends by what its header says; null where that means nothing. */
  readonly end: number | null;
}

/** How far a segment is right. */
export interface CheckedBatches {
  /** Where the last batch that is right ends. */
  readonly end: number;
  readonly nextOffset: number;
  /** What comes there; null at the end of the segment. */
  readonly fault: BatchFault | null;
}

/** Where batches are looked at, and from which offset on. */
export interface CheckStart {
  readonly position: number;
  readonly nextOffset: number;
  /** All offsets are below it. */
  readonly offsetLimit: number;
}

/**
 * Visits batches that are whole and right from `start` on, each valid until the next. One whose offset
 * turns out to be wrong only by what follows it was visited, and is the fault all the same.
 */
export function checkBatches(
  bytes: BatchBytes,
  start: CheckStart,
  visit: (batch: BatchView, position: number) => void,
): CheckedBatches {
  let end = start.position;
  let { nextOffset } = start;
  /** The batch before, where it left a gap: it may be its own offset that is wrong. */
  let leap: { position: number; size: number; expectedOffset: number } | null = null;
  try {
    for (const { batch, position } of scanBatches(bytes, start.position)) {
      const kind = faultOf(batch, nextOffset, start.offsetLimit);
      if (kind === "offset" && leap !== null && batch.baseOffset >= leap.expectedOffset) {
        const fault = faultAt("offset", leap.position, leap.position + leap.size);
        return { end: leap.position, nextOffset: leap.expectedOffset, fault };
      }
      if (kind !== null) {
        const fault = faultAt(kind, position, kind === "header" ? null : position + batch.size);
        return { end, nextOffset, fault };
      }
      visit(batch, position);
      leap = batch.baseOffset > nextOffset
        ? { position, size: batch.size, expectedOffset: nextOffset }
        : null;
      end = position + batch.size;
      nextOffset = batch.nextOffset;
    }
  } catch (error) {
    if (!(error instanceof CorruptBatchError)) throw error;
    return { end, nextOffset, fault: faultAt("header", end, null) };
  }
  return { end, nextOffset, fault: end < bytes.size ? faultAt("partial", end, null) : null };
}

function faultAt(kind: FaultKind, position: number, end: number | null): BatchFault {
  return { kind, position, end };
}

function faultOf(batch: BatchView, nextOffset: number, offsetLimit: number): FaultKind | null {
  if (batch.magic !== MAGIC_V2) return "format";
  if (batch.size < BATCH_HEADER_BYTES) return "header";
  if (!batch.isValid) return "checksum";
  const { baseOffset, lastOffset } = batch;
  const follows = baseOffset >= nextOffset && lastOffset >= baseOffset;
  return follows && lastOffset < offsetLimit ? null : "offset";
}

/** What a fault is, in words that follow "the batch at position N". */
export function describeFault(kind: FaultKind): string {
  switch (kind) {
    case "partial":
      return "is not whole";
    case "header":
      return "has no header that a batch may have";
    case "checksum":
      return "has a wrong checksum";
    case "offset":
      return "has offsets that do not follow those before it";
    case "format":
      return "is of a format from before Kafka 0.11, which is not read";
  }
}
