import { assert } from "../../lib/testing/assert.ts";
import { runHistory } from "./testing/histories.ts";
import type { PlantedFault } from "./testing/simulated_quorum.ts";

/** How many histories run, and from which seed on: `QUORUM_RUNS=5000 QUORUM_SEED=7`. */
const RUNS = Number(Deno.env.get("QUORUM_RUNS") ?? 200);
const SEED = Number(Deno.env.get("QUORUM_SEED") ?? 1);

/** Within so many histories a planted fault has to show. */
const FAULT_RUNS_MAX = 5000;

Deno.test("quorum: nothing committed is lost, whatever crashes, is cut off or replaced", () => {
  let acknowledged = 0;
  for (let seed = SEED; seed < SEED + RUNS; seed++) {
    try {
      acknowledged += runHistory(seed);
    } catch (error) {
      throw new Error(`QUORUM_SEED=${seed} QUORUM_RUNS=1: ${(error as Error).message}`, {
        cause: error,
      });
    }
  }
  assert(acknowledged > RUNS, "hardly anything was written");
});

const FAULTS: readonly PlantedFault[] = [
  "votes are forgotten by a crash",
  "what is not synced counts",
  "a leader goes on after a restart",
  "a replaced disk keeps its vote",
  "late answers count",
  "earlier epochs are committed by counting",
];

for (const fault of FAULTS) {
  Deno.test(`quorum: the simulation notices where ${fault}`, () => {
    for (let seed = 1; seed <= FAULT_RUNS_MAX; seed++) {
      try {
        runHistory(seed, fault);
      } catch {
        return; // Noticed.
      }
    }
    throw new Error(`not noticed in ${FAULT_RUNS_MAX} histories`);
  });
}
