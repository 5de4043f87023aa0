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

/** Returns the first offset without a stored state. No delivery of it has ended yet. */
export function firstUnattempted({ startOffset, stateBatches }: StoredShareState): number {
  let offset = startOffset;
  for (const batch of stateBatches.toSorted((a, b) => a.firstOffset - b.firstOffset)) {
    if (batch.firstOffset > offset) break;
    offset = Math.max(offset, batch.lastOffset + 1);
  }
  return offset;
}

export function firstUnfinished({ startOffset, stateBatches: all }: StoredShareState): number {
  const stateBatches = all.filter(({ deliveryState }) => FINISHED_STATES.includes(deliveryState));
  return firstUnattempted({ startOffset, stateBatches });
}
