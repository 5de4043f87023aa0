/**
 * Random histories of tiered topics on a faulty object store. To run other seeds, use
 * `deno task simulate --scenario tiering`.
 */
import { assertEquals } from "../../lib/testing/assert.ts";
import { scaled } from "../../lib/testing/runs.ts";
import { findBug } from "./bugs/planted_bug.ts";
import { TIERING_BUGS } from "./bugs/tiering_bugs.ts";
import { prepareCluster } from "./clusters/prepared_cluster.ts";
import type { EventCounts } from "./core/simulation.ts";
import { type HistoryOptions, simulateCluster } from "./workloads/scenarios.ts";
import { STORE_EVENTS } from "./workloads/tiering/simulated_store.ts";
import { TIERING_EVENTS } from "./workloads/tiering/store_checks.ts";

const RUNS = scaled(3);

/** Further histories run only while an event is missing. */
const RUNS_MAX = scaled(30);

const OPTIONS: HistoryOptions = { scenario: "tiering" };

Deno.test("tiering simulation: records within retention stay readable, and no object is left over", async () => {
  const cluster = await prepareCluster();
  const counts: EventCounts = new Map();
  const missing = () => [...TIERING_EVENTS, ...STORE_EVENTS].filter((each) => !counts.has(each));
  for (let seed = 1; seed <= (missing().length > 0 ? RUNS_MAX : RUNS); seed++) {
    await simulateCluster(seed, cluster, counts, OPTIONS);
  }
  assertEquals(missing(), [], "these events never occurred");
});

for (const [name, bug] of Object.entries(TIERING_BUGS)) {
  Deno.test(`tiering simulation: detects that ${name}`, async (t) => {
    const cluster = await prepareCluster();
    await findBug(t, bug, (seed) => simulateCluster(seed, cluster, new Map(), OPTIONS));
  });
}
