/** Finds the last valid batch of a corrupt log, so that other replicas can be compared with it. */
import type { Segment } from "../segment/segment.ts";
import { checkBatches } from "./batch_check.ts";
import type { ReadableEnd } from "./corruption.ts";
import { findBatchAfter } from "./find_batch.ts";
import { segmentCheckStart } from "./lost_ranges.ts";

/** `onProgress` is called for each batch and may throw to abort the search. */
export function readableEnd(segments: readonly Segment[], onProgress: () => void): ReadableEnd {
  for (let at = segments.length - 1; at >= 0; at--) {
    const end = readableEndOf(segments, at, onProgress);
    if (end !== null) return end;
  }
  return { epoch: -1, endOffset: 0 };
}

function readableEndOf(
  segments: readonly Segment[],
  at: number,
  onProgress: () => void,
): ReadableEnd | null {
  const segment = segments[at];
  let epoch: number | null = null;
  for (let start = segmentCheckStart(segments, at);;) {
    const { fault, nextOffset } = checkBatches(segment, start, (batch) => {
      epoch = batch.leaderEpoch;
      onProgress();
    });
    const limits = { nextOffset, offsetLimit: start.offsetLimit, onProgress };
    const next = fault === null ? null : findBatchAfter(segment, fault, limits);
    if (next === null) return epoch === null ? null : { epoch, endOffset: nextOffset };
    start = { ...start, position: next.position, nextOffset };
  }
}
