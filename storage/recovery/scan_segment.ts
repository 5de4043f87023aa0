/** Scans a segment to its end, skipping the ranges without valid batches. */
import type { BatchView } from "../../protocol/records/batch.ts";
import type { DamagedRange } from "../segment/segment_integrity.ts";
import type { BatchBytes } from "../segment/segment_scan.ts";
import {
  type BatchFault,
  checkBatches,
  type CheckedBatches,
  type CheckStart,
  type FaultKind,
} from "./batch_check.ts";
import { findBatchAfter } from "./find_batch.ts";

/** A damaged range, with the fault of its first batch. */
export type InvalidRange = DamagedRange & { readonly kind: FaultKind };

export interface SegmentScan extends Pick<CheckStart, "contiguousFrom" | "leaderEpochMax"> {
  readonly baseOffset: number;
  readonly nextBaseOffset: number | undefined;
  readonly visit: (batch: BatchView, position: number) => void;
  /** Returns whether the scan continues. */
  readonly onRange?: (range: InvalidRange, fault: BatchFault) => boolean;
  /** Returns the position after which no valid batch can follow a fault (default: the size). */
  readonly searchEnd?: (fault: BatchFault) => number;
  /** Called while searching through corrupt bytes. May throw to abort. */
  readonly onProgress?: () => void;
}

/** A segment's offsets must be below the next base offset, and fit in its indexes. */
export function offsetLimitOf(baseOffset: number, nextBaseOffset = Infinity): number {
  return Math.min(nextBaseOffset, baseOffset + 2 ** 31);
}

/** Returns the end of the last run of valid batches that the scan reached, and the fault there. */
export function scanSegment(bytes: BatchBytes, scan: SegmentScan): CheckedBatches {
  const { baseOffset, nextBaseOffset, contiguousFrom, leaderEpochMax, onProgress = () => {} } =
    scan;
  const offsetLimit = offsetLimitOf(baseOffset, nextBaseOffset);
  const rules = { offsetLimit, contiguousFrom, leaderEpochMax };
  for (let start = { ...rules, position: 0, nextOffset: baseOffset };;) {
    const checked = checkBatches(bytes, start, scan.visit);
    const { fault, nextOffset: firstOffset } = checked;
    if (fault === null) return checked;
    const size = scan.searchEnd?.(fault) ?? bytes.size;
    const limits = { nextOffset: firstOffset, offsetLimit, onProgress };
    const next = findBatchAfter({ size, readInto: bytes.readInto.bind(bytes) }, fault, limits);
    const end = next?.position ?? bytes.size;
    const nextOffset = next?.baseOffset ?? nextBaseOffset ?? Infinity;
    const range = { kind: fault.kind, position: fault.position, end, firstOffset, nextOffset };
    if (scan.onRange?.(range, fault) === false || next === null) return checked;
    start = { ...rules, position: end, nextOffset };
  }
}
