import { assertEquals } from "../../lib/testing/assert.ts";
import { firstUnfinished } from "./stored_state.ts";

Deno.test("firstUnfinished() stops at a gap, or at a record that is not acknowledged or archived", () => {
  const from5 = (...batches: [number, number, number][]) =>
    firstUnfinished({
      startOffset: 5,
      stateBatches: batches
        .map(([firstOffset, lastOffset, deliveryState]) => ({
          firstOffset,
          lastOffset,
          deliveryState,
        })),
    });
  assertEquals(from5(), 5);
  assertEquals(from5([8, 9, 4], [5, 7, 2], [0, 3, 0]), 10);
  assertEquals(from5([5, 6, 2], [8, 9, 2]), 7);
  assertEquals(from5([5, 6, 2], [7, 7, 0], [8, 9, 2]), 7);
  assertEquals(from5([5, 6, 3]), 5);
});
