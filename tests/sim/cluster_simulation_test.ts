/**
 * Whole nodes on virtual time, in a cluster that everything happens to: processes die and hang, machines lose
 * power, links are cut. What was acknowledged is there once and in order, and everything heals.
 *
 * CLUSTER_RUNS and CLUSTER_SEED make it try more, and other things, and CLUSTER_TROUBLES longer histories.
 * CLUSTER_SCENARIO selects one scenario: transactions, metadata or corruption.
 * `deno task simulate` does so on all processors.
 */
import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { CLUSTER_FAULTS } from "./bugs/cluster_bugs.ts";
import { prepareCluster } from "./clusters/prepared_cluster.ts";
import { SCENARIO_NAMES, type ScenarioName, simulateCluster } from "./workloads/scenarios.ts";
import { BrokenPromiseError, type Counts } from "./core/simulation.ts";

const RUNS = Number(Deno.env.get("CLUSTER_RUNS") ?? 10);
const SEED = Number(Deno.env.get("CLUSTER_SEED") ?? 1);
const TROUBLES = Number(Deno.env.get("CLUSTER_TROUBLES") ?? 0) || undefined;
const SCENARIO = Deno.env.get("CLUSTER_SCENARIO") as ScenarioName | undefined;

/** Runs in which each fault has to be seen. */
const FAULT_RUNS = 100;

Deno.test("cluster: what was acknowledged is there once and in order, and all heals", async () => {
  const cluster = await prepareCluster();
  const counts: Counts = new Map();
  for (let seed = SEED; seed < SEED + RUNS; seed++) {
    await simulateCluster(seed, cluster, counts, { troubles: TROUBLES, scenario: SCENARIO });
  }
  console.log(Object.fromEntries([...counts].sort()));
});

Deno.test("cluster: a seed of the simulation gives the same run again", async () => {
  const cluster = await prepareCluster();
  for (const scenario of SCENARIO_NAMES) {
    const first = await simulateCluster(SEED, cluster, new Map(), { scenario });
    assertEquals(await simulateCluster(SEED, cluster, new Map(), { scenario }), first);
  }
});

for (const [name, { plant, kinds, scenario = "transactions" }] of Object.entries(CLUSTER_FAULTS)) {
  Deno.test(`cluster: the simulation sees it when ${name}`, async () => {
    const cluster = await prepareCluster();
    const undo = plant();
    try {
      await assertRejects(async () => {
        for (let seed = 1; seed <= FAULT_RUNS; seed++) {
          await simulateCluster(seed, cluster, new Map(), { kinds, scenario });
        }
      }, BrokenPromiseError);
    } finally {
      undo();
    }
  });
}
