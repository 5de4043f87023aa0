import { assertEquals } from "../testing/assert.ts";
import { fc } from "../testing/fast_check.ts";
import { scaled } from "../testing/runs.ts";
import { mapInSteps, runToCompletion, sortInSteps } from "./steps.ts";

Deno.test("sortInSteps() produces the same order as sort()", () => {
  fc.assert(
    fc.property(fc.array(fc.string(), { maxLength: 200 }), fc.nat(9000), (prefixes, count) => {
      const strings = Array.from(
        { length: prefixes.length && count },
        (_, i) => prefixes[i % prefixes.length] + i,
      );
      assertEquals(runToCompletion(sortInSteps(strings)), strings.toSorted());
    }),
    { numRuns: scaled(20) },
  );
});

Deno.test("mapInSteps() yields after each item", () => {
  const steps = mapInSteps([1, 2, 3], (item) => item * 2);
  let yields = 0;
  for (;;) {
    const next = steps.next();
    if (next.done === true) {
      assertEquals([next.value, yields], [[2, 4, 6], 3]);
      return;
    }
    yields++;
  }
});
