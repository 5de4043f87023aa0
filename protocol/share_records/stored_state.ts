/** Finds a share group's position. Its stored start offset trails the acknowledgements. */

export interface StoredShareState {
  readonly startOffset: number;
  readonly stateBatches: readonly {
    readonly firstOffset: number;
    readonly lastOffset: number;
    readonly deliveryState: number;
  }[];
}

/** The stored states Acknowledged and Archived. */
export const FINISHED_STATES: readonly number[] = [2, 4];

/** Records are delivered in order, so those before the last stored state are in flight or have been. */
export function firstUnattempted({ startOffset, stateBatches }: StoredShareState): number {
  return stateBatches.reduce((max, { lastOffset }) => Math.max(max, lastOffset + 1), startOffset);
}

/** Offsets between the batches are unfinished. */
export function firstUnfinished({ startOffset, stateBatches }: StoredShareState): number {
  let offset = startOffset;
  for (const batch of stateBatches.toSorted((a, b) => a.firstOffset - b.firstOffset)) {
    if (batch.lastOffset < offset) continue;
    if (batch.firstOffset > offset || !FINISHED_STATES.includes(batch.deliveryState)) break;
    offset = batch.lastOffset + 1;
  }
  return offset;
}
