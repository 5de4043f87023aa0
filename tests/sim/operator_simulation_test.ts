/**
 * Operator actions on simulated clusters: a duplicate node.id, `cluster recover`, and growing from one node to three.
 *
 * OPERATOR_RUNS and OPERATOR_SEED select the seeds, and OPERATOR_ACTION limits the run to one action.
 */
import { assertEquals } from "../../lib/testing/assert.ts";
import { seedsOf } from "../../lib/testing/runs.ts";
import { OPERATOR_BUGS } from "./bugs/operator_bugs.ts";
import { findBug } from "./bugs/planted_bug.ts";
import { OPERATOR_ACTIONS, simulateOperator } from "./workloads/operator/history.ts";

const SEEDS = seedsOf("OPERATOR", 3);
const ACTION = Deno.env.get("OPERATOR_ACTION");

for (const action of OPERATOR_ACTIONS.filter((each) => each === (ACTION ?? each))) {
  Deno.test(`operator simulation: the cluster converges after ${action}`, async () => {
    for (const seed of SEEDS) {
      await simulateOperator(seed, new Map(), action);
    }
  });
}

Deno.test("operator simulation: the same seed produces the same history", async () => {
  assertEquals(
    await simulateOperator(SEEDS[0], new Map()),
    await simulateOperator(SEEDS[0], new Map()),
  );
});

for (const [name, bug] of Object.entries(OPERATOR_BUGS)) {
  Deno.test(`operator simulation: detects that ${name}`, async (t) => {
    await findBug(t, bug, (seed) => simulateOperator(seed, new Map(), bug.action));
  });
}
