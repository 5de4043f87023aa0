/** Model-based tests of classic groups, and checks that the model detects injected bugs. */
import { fc, runCase } from "../../../lib/testing/fast_check.ts";
import { testModelBug } from "../../../lib/testing/planted_bugs.ts";
import { scaled } from "../../../lib/testing/runs.ts";
import { classicGroupProperty } from "./testing/arbitrary_steps.ts";
import { INJECTED_BUGS } from "./testing/injected_bugs.ts";

const RUNS = { numRuns: scaled(300), seed: 1 };

Deno.test("classic group model: invariants hold under random operations and the group converges", () => {
  const counts = new Map<string, number>();
  fc.assert(classicGroupProperty(counts), RUNS);
  console.log(Object.fromEntries([...counts].sort(([a], [b]) => a < b ? -1 : 1)));
});

for (const [bug, withBug] of Object.entries(INJECTED_BUGS)) {
  testModelBug(`classic group model: detects an injected bug: ${bug}`, {
    seedsMax: 300,
    run(n) {
      withBug(() => runCase(classicGroupProperty(), RUNS.seed, n));
    },
  });
}
