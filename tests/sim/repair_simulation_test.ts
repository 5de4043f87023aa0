/**
 * Random histories with damaged replicas. To run other seeds, use
 * `deno task simulate --scenario repair`.
 */
import { assertEquals } from "../../lib/testing/assert.ts";
import { scaled } from "../../lib/testing/runs.ts";
import { findBug } from "./bugs/planted_bug.ts";
import { REPAIR_BUGS } from "./bugs/repair_bugs.ts";
import { prepareCluster } from "./clusters/prepared_cluster.ts";
import type { EventCounts } from "./core/simulation.ts";
import { DAMAGE_EVENTS } from "./workloads/repair/damage_injector.ts";
import { type HistoryOptions, simulateCluster } from "./workloads/scenarios.ts";

const RUNS = scaled(5);

/** Further histories run only while an event is missing. */
const RUNS_MAX = scaled(30);

const OPTIONS: HistoryOptions = { scenario: "repair" };

/** A restart empties the caches and reloads the coordinators. */
const RELOADING: HistoryOptions = { ...OPTIONS, kinds: ["restartAll"], faults: 1 };

Deno.test("repair simulation: no consumer skips a record, and all replicas end up intact", async () => {
  const cluster = await prepareCluster();
  const counts: EventCounts = new Map();
  const missing = () => DAMAGE_EVENTS.filter((each) => !counts.has(each));
  for (let seed = 1; seed <= (missing().length > 0 ? RUNS_MAX : RUNS); seed++) {
    await simulateCluster(seed, cluster, counts, OPTIONS);
  }
  assertEquals(missing(), [], "these events never occurred");
});

for (const [name, bug] of Object.entries(REPAIR_BUGS)) {
  Deno.test(`repair simulation: detects that ${name}`, async (t) => {
    const cluster = await prepareCluster();
    await findBug(t, bug, (seed) => simulateCluster(seed, cluster, new Map(), RELOADING));
  });
}
