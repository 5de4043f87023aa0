import type { Inventory } from "../integrity/inventory.ts";
import { TEST_TOPIC_ID } from "./test_log.ts";

/** The sizes of segments, by base offset. An inventory has no size until a segment is fsynced. */
export type SegmentSizes = Readonly<Record<number, number | undefined>>;

export function inventoryOf(sizes: SegmentSizes, fields: Partial<Inventory> = {}): Inventory {
  return {
    generation: 1,
    topicId: TEST_TOPIC_ID,
    fsyncedOffset: 0,
    contiguousFrom: 0,
    staleProducersFrom: null,
    epochs: [],
    segments: Object.entries(sizes).map(([base, size]) => ({ baseOffset: Number(base), size })),
    ...fields,
  };
}
