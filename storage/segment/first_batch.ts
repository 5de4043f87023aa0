/** What a segment's first batch tells of all of it. */
import { BATCH_HEADER_BYTES, BatchView, NO_TIMESTAMP } from "../../protocol/records/batch.ts";
import type { Segment } from "./segment.ts";

export interface FirstBatch {
  /** Its largest timestamp, or -1. */
  readonly timestamp: number;
  /** Whether the segment is encrypted. */
  readonly isSealed: boolean;
}

export const NO_BATCH: FirstBatch = { timestamp: NO_TIMESTAMP, isSealed: false };

export function firstBatchOf({ recordsMaxTimestamp: timestamp, isSealed }: BatchView): FirstBatch {
  return { timestamp, isSealed };
}

/** Null where the segment has none. */
export function readFirstBatch(segment: Segment): FirstBatch | null {
  const header = segment.view(0, BATCH_HEADER_BYTES, new Uint8Array(BATCH_HEADER_BYTES));
  return header.length < BATCH_HEADER_BYTES ? null : firstBatchOf(new BatchView(header));
}
