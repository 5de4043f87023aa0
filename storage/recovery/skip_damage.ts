/**
 * Lets recovery continue after corrupt batches that the open log repairs (ADR 37). Truncating there
 * would delete later records, of which this replica may have the only intact copy.
 */
import type { BatchView } from "../../protocol/records/batch.ts";
import type { Segment } from "../segment/segment.ts";
import { checkBatches, type CheckedBatches, type CheckStart } from "./batch_check.ts";
import { findBatchAfter, hasUnwrittenPage, isTornEnd } from "./find_batch.ts";

export interface DamagedScan {
  readonly segment: Segment;
  readonly start: CheckStart;
  readonly isActive: boolean;
  /** No crash explains a fault below this offset. */
  readonly fsyncedOffset: number;
  /** Batches below this offset are committed, so they are kept even after a hole. */
  readonly highWatermark: number;
  readonly visit: (batch: BatchView, position: number) => void;
  /** May throw to abort. */
  readonly onProgress: () => void;
}

/** Like `checkBatches`, but adds corrupt ranges to the segment's damage. Stops at a torn write. */
export function checkAroundDamage(scan: DamagedScan): CheckedBatches {
  const { segment, start, start: { offsetLimit }, onProgress, visit } = scan;
  for (let checked = checkBatches(segment, start, visit);;) {
    const { fault, nextOffset: firstOffset } = checked;
    if (fault === null) return checked;
    const limits = { nextOffset: firstOffset, offsetLimit, onProgress };
    const next = findBatchAfter(segment, fault, limits);
    const end = next?.position ?? segment.size;
    const isCorrupt = firstOffset < scan.fsyncedOffset ||
      (next !== null && next.baseOffset < scan.highWatermark) ||
      (!hasUnwrittenPage(segment, fault, end) && (next !== null || !isTornEnd(segment, fault)));
    if (!isCorrupt || (next === null && scan.isActive)) return checked;
    const nextOffset = next?.baseOffset ?? offsetLimit;
    const range = { position: fault.position, end, firstOffset, nextOffset };
    segment.integrity.damage = [...segment.integrity.damage, range];
    checked = checkBatches(segment, { ...start, position: end, nextOffset }, visit);
  }
}
