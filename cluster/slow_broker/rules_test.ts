import { fc } from "../../lib/testing/fast_check.ts";
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { canSpare } from "./rules.ts";

const noRack = () => null;

Deno.test("canSpare() keeps min.insync.replicas and a majority of the replicas", () => {
  // Broker 2 is the one to remove.
  const three = [1, 2, 3];
  const cases = [
    { reason: "one of two remains", replicas: [1, 2], isr: [1, 2], minIsr: 1, expected: false },
    { reason: "two of three remain", replicas: three, isr: three, minIsr: 1, expected: true },
    { reason: "the minimum remains", replicas: three, isr: three, minIsr: 2, expected: true },
    { reason: "the minimum needs it", replicas: three, isr: three, minIsr: 3, expected: false },
    { reason: "one of three remains", replicas: three, isr: [1, 2], minIsr: 1, expected: false },
    { reason: "it has left a majority", replicas: three, isr: [1, 3], minIsr: 2, expected: true },
    { reason: "it has left a minority", replicas: three, isr: [1], minIsr: 1, expected: false },
    {
      reason: "two of four remain",
      replicas: [1, 2, 3, 4],
      isr: three,
      minIsr: 2,
      expected: false,
    },
    {
      reason: "two of three remain, and a fourth is being added",
      replicas: [1, 2, 3, 4],
      addingReplicas: [4],
      isr: three,
      minIsr: 2,
      expected: true,
    },
    {
      reason: "three of five remain",
      replicas: [1, 2, 3, 4, 5],
      isr: [1, 2, 3, 4],
      minIsr: 2,
      expected: true,
    },
  ];
  for (const { reason, minIsr, expected, ...partition } of cases) {
    assertEquals(
      canSpare({ addingReplicas: [], ...partition }, 2, minIsr, noRack),
      expected,
      reason,
    );
  }
});

Deno.test("canSpare() allows a shrink unless it may leave one rack of several", () => {
  const rack = fc.constantFrom("a", "b", "c", null);
  fc.assert(
    fc.property(fc.array(rack, { minLength: 3, maxLength: 5 }), (racks) => {
      const replicas = [...racks.keys()];
      const isSpare = canSpare(
        { replicas, addingReplicas: [], isr: replicas },
        0,
        1,
        (id) => racks[id],
      );
      const remaining = new Set(racks.slice(1).filter((each) => each !== null));
      if (remaining.size > 1 || new Set(racks).size === 1) assert(isSpare);
      else if (racks[0] === null || !remaining.has(racks[0])) assert(!isSpare);
    }),
    { seed: 1, numRuns: 500 },
  );
});
