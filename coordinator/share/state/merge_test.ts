import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { fc } from "../../../lib/testing/fast_check.ts";
import { scaled } from "../../../lib/testing/runs.ts";
import { encodeFailure, retryTimestamp, wasReleased } from "../../../protocol/share_exemption.ts";
import type { StateBatch } from "../persister.ts";
import { mergeBatches } from "./merge.ts";

const OFFSETS = 40;

const batch = fc.record({
  firstOffset: fc.nat(OFFSETS - 1),
  lastOffset: fc.nat(OFFSETS - 1),
  deliveryState: fc.constantFrom(0, 2, 3, 4),
  deliveryCount: fc.nat(3),
  unknownTaggedFields: fc.constantFrom(
    undefined,
    encodeFailure(false, 1),
    encodeFailure(true, 1),
    encodeFailure(false, 2),
  ),
});

const rankOf = (each: StateBatch) =>
  each.deliveryCount * 1000 + each.deliveryState * 100 + retryTimestamp(each) * 10 +
  Number(!wasReleased(each));

/** Returns the highest rank of each offset, or -1 if it has none. */
function ranks(batches: readonly StateBatch[], startOffset: number): number[] {
  const all = new Array<number>(OFFSETS).fill(-1);
  for (const each of batches) {
    const { firstOffset, lastOffset } = each;
    for (let offset = Math.max(firstOffset, startOffset); offset <= lastOffset; offset++) {
      all[offset] = Math.max(all[offset], rankOf(each));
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
      const { lastOffset } = merged[i - 1];
      const isEqual = rankOf(merged[i - 1]) === rankOf(each);
      assert(each.firstOffset > lastOffset + (isEqual ? 1 : 0));
    });
  });
  fc.assert(property, { numRuns: scaled(1000) });
});

const range = (firstOffset: number, lastOffset: number, deliveryCount: number) => ({
  firstOffset,
  lastOffset,
  deliveryState: 0,
  deliveryCount,
});

Deno.test("share state merge: terminates for offsets at the limits of int64", () => {
  const added = [range(0, 2 ** 63, 1), range(-(2 ** 63), 4, 2), range(-(2 ** 63), -(2 ** 62), 3)];
  assertEquals(mergeBatches([], added, 0), [range(0, 4, 2), range(5, 2 ** 63, 1)]);
});

Deno.test("share state merge: a write joins its neighbors, splits lower ranges, and drops those below the start", () => {
  const MAX = Number.MAX_SAFE_INTEGER;
  const cases: [stored: StateBatch[], added: StateBatch[], start: number, merged: StateBatch[]][] =
    [
      [[range(0, 1, 1), range(3, 4, 1)], [range(2, 2, 1)], 0, [range(0, 4, 1)]],
      [[range(0, 1, 1), range(3, 4, 1)], [range(9, 9, 1)], 4, [range(4, 4, 1), range(9, 9, 1)]],
      [[range(0, 2, 1)], [range(1, 1, 2)], 0, [range(0, 0, 1), range(1, 1, 2), range(2, 2, 1)]],
      [[range(0, 2, 2)], [range(1, 1, 1)], 0, [range(0, 2, 2)]],
      [[], [range(0, 1, 1), range(1, 2, 2)], 0, [range(0, 0, 1), range(1, 2, 2)]],
      [[], [range(MAX, MAX, 1)], MAX, [range(MAX, MAX, 1)]],
    ];
  for (const [stored, added, start, merged] of cases) {
    assertEquals(mergeBatches(stored, added, start), merged);
  }
});
