import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { fc } from "../../../lib/testing/fast_check.ts";
import { scaled } from "../../../lib/testing/runs.ts";
import type { StateBatch } from "../persister.ts";
import { mergeBatches } from "./merge.ts";

const OFFSETS = 40;

const batch = fc.record({
  firstOffset: fc.nat(OFFSETS - 1),
  lastOffset: fc.nat(OFFSETS - 1),
  deliveryState: fc.constantFrom(0, 2, 3, 4),
  deliveryCount: fc.nat(3),
});

/** Returns the highest (count, state) of each offset as one number, or -1 if it has none. */
function ranks(batches: readonly StateBatch[], startOffset: number): number[] {
  const all = new Array<number>(OFFSETS).fill(-1);
  for (const { firstOffset, lastOffset, deliveryState, deliveryCount } of batches) {
    for (let offset = Math.max(firstOffset, startOffset); offset <= lastOffset; offset++) {
      all[offset] = Math.max(all[offset], deliveryCount * 10 + deliveryState);
    }
  }
  return all;
}

Deno.test("share state merge: any writes in any order give each offset its highest state, in minimal ranges", () => {
  const writes = fc.array(fc.array(batch, { maxLength: 6 }), { maxLength: 6 });
  const property = fc.property(writes, fc.integer({ min: -1, max: 20 }), (all, start) => {
    const mergeAll = (each: typeof all) =>
      each.reduce<StateBatch[]>((stored, added) => mergeBatches(stored, added, start), []);
    const merged = mergeAll(all);
    assertEquals(ranks(merged, 0), ranks(all.flat(), start));
    assertEquals(ranks(mergeAll(all.toReversed()), 0), ranks(merged, 0));
    merged.forEach((each, i) => {
      assert(each.firstOffset <= each.lastOffset);
      if (i === 0) return;
      const { lastOffset, deliveryState, deliveryCount } = merged[i - 1];
      const isEqual = deliveryState === each.deliveryState && deliveryCount === each.deliveryCount;
      assert(each.firstOffset > lastOffset + (isEqual ? 1 : 0));
    });
  });
  fc.assert(property, { numRuns: scaled(1000) });
});

Deno.test("share state merge: terminates for offsets at the limits of int64", () => {
  const range = (firstOffset: number, lastOffset: number, deliveryCount: number) => ({
    firstOffset,
    lastOffset,
    deliveryState: 0,
    deliveryCount,
  });
  const added = [range(0, 2 ** 63, 1), range(-(2 ** 63), 4, 2), range(-(2 ** 63), -(2 ** 62), 3)];
  assertEquals(mergeBatches([], added, 0), [range(0, 4, 2), range(5, 2 ** 63, 1)]);
});
