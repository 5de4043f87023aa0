import { assertEquals } from "../../lib/testing/assert.ts";
import { fc } from "../../lib/testing/fast_check.ts";
import { contains, isLongest } from "./log_ends.ts";

const end = (epoch: number, endOffset: number) => ({ epoch, endOffset });

/** Returns the indexes of the logs for which `isLongest` is true. */
function longest(...ends: ReturnType<typeof end>[]): number[] {
  return [...ends.keys()].filter((i) => isLongest(ends[i], ends.toSpliced(i, 1)));
}

Deno.test("isLongest: compares epochs first, then offsets", () => {
  assertEquals(longest(end(4, 10), end(4, 12)), [1]);
  assertEquals(longest(end(5, 10), end(4, 12)), [0]);
  assertEquals(longest(end(4, 12), end(4, 12), end(-1, 0)), [0, 1]);
});

Deno.test("isLongest: a log whose records were all deleted beats one that ends before it", () => {
  assertEquals(longest(end(-1, 1000), end(5, 900)), [0]);
  assertEquals(longest(end(-1, 1000), end(5, 900), end(4, 1100)), [2]);
});

Deno.test("isLongest: is true for at least one log", () => {
  const anyEnd = fc.record({ epoch: fc.integer({ min: -1, max: 2 }), endOffset: fc.nat(3) });
  const ends = fc.array(anyEnd, { minLength: 2, maxLength: 4 });
  fc.assert(fc.property(ends, (all) => longest(...all).length > 0), { seed: 1 });
});

Deno.test("contains: requires the other log to share the last epoch", () => {
  assertEquals(contains(end(4, 12), end(4, 10)), true);
  assertEquals(contains(end(4, 9), end(4, 10)), false);
  assertEquals(contains(end(3, 12), end(4, 10)), false);
  assertEquals(contains(end(3, 12), end(-1, 0)), true);
});
