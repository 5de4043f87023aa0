/**
 * The replication scenario of the cluster simulation, and the planted bugs that it must detect.
 * Use `cluster_simulation_test.ts` with CLUSTER_SCENARIO=replication to run other seeds.
 */
import { assert } from "../../lib/testing/assert.ts";
import { scaled } from "../../lib/testing/runs.ts";
import { RANDOM_REPLICATION_BUGS } from "./bugs/cluster_bugs.ts";
import { findBug } from "./bugs/planted_bug.ts";
import { prepareCluster } from "./clusters/prepared_cluster.ts";
import type { EventCounts } from "./core/simulation.ts";
import { RECORD_ACKNOWLEDGED } from "./workloads/replication_scenario.ts";
import { simulateCluster } from "./workloads/scenarios.ts";

const RUNS = scaled(6);
const RECORDS_PER_RUN_MIN = 20;

Deno.test("replication simulation: no acknowledged record is lost, duplicated or reordered", async () => {
  const cluster = await prepareCluster();
  const counts: EventCounts = new Map();
  for (let seed = 1; seed <= RUNS; seed++) {
    await simulateCluster(seed, cluster, counts, { scenario: "replication" });
  }
  const acknowledged = counts.get(RECORD_ACKNOWLEDGED) ?? 0;
  assert(
    acknowledged > RUNS * RECORDS_PER_RUN_MIN,
    `only ${acknowledged} records were acknowledged`,
  );
});

for (const [name, bug] of Object.entries(RANDOM_REPLICATION_BUGS)) {
  Deno.test(`replication simulation: detects that ${name}`, async (t) => {
    const cluster = await prepareCluster();
    await findBug(t, bug, (seed) => simulateCluster(seed, cluster, new Map(), bug));
  });
}
