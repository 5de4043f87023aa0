/**
 * Operator actions on simulated clusters: a duplicate node.id, `cluster recover`, and growing from one node to three.
 *
 * OPERATOR_RUNS and OPERATOR_SEED select the seeds, and OPERATOR_ACTION limits the run to one action.
 */
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { OPERATOR_FAULTS } from "./bugs/operator_bugs.ts";
import { OPERATOR_ACTIONS, simulateOperator } from "./workloads/operator/history.ts";
import { BrokenPromiseError } from "./core/simulation.ts";

const RUNS = Number(Deno.env.get("OPERATOR_RUNS") ?? 3);
const SEED = Number(Deno.env.get("OPERATOR_SEED") ?? 1);
const ACTION = Deno.env.get("OPERATOR_ACTION");

/** Each planted bug must be found within this many histories. */
const FAULT_RUNS_MAX = 50;

for (const action of OPERATOR_ACTIONS.filter((each) => each === (ACTION ?? each))) {
  Deno.test(`operator simulation: the cluster converges after ${action}`, async () => {
    for (let seed = SEED; seed < SEED + RUNS; seed++) {
      await simulateOperator(seed, new Map(), action);
    }
  });
}

Deno.test("operator simulation: the same seed produces the same history", async () => {
  assertEquals(await simulateOperator(SEED, new Map()), await simulateOperator(SEED, new Map()));
});

for (const [name, { action, plant, symptom }] of Object.entries(OPERATOR_FAULTS)) {
  Deno.test(`operator simulation: random search finds that ${name}`, async () => {
    const undo = plant();
    let isFound = false;
    try {
      for (let seed = 1; seed <= FAULT_RUNS_MAX && !isFound; seed++) {
        await simulateOperator(seed, new Map(), action).catch((error) => {
          if (!(error instanceof BrokenPromiseError)) throw error;
          isFound = symptom.test(error.message.split("\n", 1)[0]);
        });
      }
    } finally {
      undo();
    }
    assert(isFound, `no history showed ${symptom}`);
  });
}
