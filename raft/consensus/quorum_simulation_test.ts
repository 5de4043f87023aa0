import { assert } from "../../lib/testing/assert.ts";
import { assertDetected } from "../../lib/testing/patches.ts";
import { runHistory } from "./testing/histories.ts";
import type { InjectedBug } from "./testing/simulated_quorum.ts";

/** The number of runs and the first seed, for example `QUORUM_RUNS=5000 QUORUM_SEED=7`. */
const RUNS = Number(Deno.env.get("QUORUM_RUNS") ?? 200);
const SEED = Number(Deno.env.get("QUORUM_SEED") ?? 1);

/** An injected bug must be detected within this many runs. */
const FAULT_RUNS_MAX = 5000;

Deno.test("quorum: committed records survive crashes, network partitions and disk replacements", () => {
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
  assert(acknowledged > RUNS, "too few writes were acknowledged");
});

const FAULTS: readonly InjectedBug[] = [
  "votes are not persisted",
  "unsynced records count toward a majority",
  "a leader resumes its epoch after a restart",
  "a replaced disk keeps its vote",
  "stale responses are accepted",
  "earlier epochs are committed by counting replicas",
];

for (const fault of FAULTS) {
  Deno.test(`quorum: simulation detects an injected bug: ${fault}`, () => {
    for (let seed = 1; seed <= FAULT_RUNS_MAX; seed++) {
      try {
        runHistory(seed, fault);
      } catch (error) {
        return assertDetected(error);
      }
    }
    throw new Error(`not detected in ${FAULT_RUNS_MAX} runs`);
  });
}
