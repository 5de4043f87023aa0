/**
 * Random histories of a three-node cluster on virtual time, with process, disk and network faults.
 *
 * CLUSTER_RUNS and CLUSTER_SEED select the seeds. CLUSTER_SCENARIO selects one scenario,
 * CLUSTER_FAULTS sets the number of faults per history, and CLUSTER_KINDS restricts their kinds.
 * `deno task simulate` runs many histories on all cores.
 */
import { assertEquals } from "../../lib/testing/assert.ts";
import { seedsOf } from "../../lib/testing/runs.ts";
import { CLUSTER_BUGS } from "./bugs/cluster_bugs.ts";
import { findBug } from "./bugs/planted_bug.ts";
import { prepareCluster } from "./clusters/prepared_cluster.ts";
import type { EventCounts } from "./core/simulation.ts";
import { CORRUPTION_EVENTS } from "./faults/corruption.ts";
import {
  DEFAULT_KINDS,
  faultEvent,
  type FaultKind,
  REPLICATION_KINDS,
} from "./faults/fault_injector.ts";
import {
  type HistoryOptions,
  SCENARIO_NAMES,
  type ScenarioName,
  simulateCluster,
} from "./workloads/scenarios.ts";

const DEFAULT_RUNS = 10;
const SEEDS = seedsOf("CLUSTER", DEFAULT_RUNS);
const OPTIONS: HistoryOptions = {
  scenario: Deno.env.get("CLUSTER_SCENARIO") as ScenarioName | undefined,
  faults: Number(Deno.env.get("CLUSTER_FAULTS") ?? 0) || undefined,
  kinds: Deno.env.get("CLUSTER_KINDS")?.split(",") as FaultKind[] | undefined,
};

/** The maximum number of extra histories for a fault that the random ones did not include. */
const EXTRA_RUNS_MAX = 20;

const targeting = (scenario: ScenarioName) => (kind: FaultKind): [string, HistoryOptions] => [
  faultEvent(kind),
  { scenario, kinds: [kind], faults: 2 },
];

/** The events that prove that each kind of fault took effect, with a history that causes them. */
const REQUIRED_EVENTS = new Map<string, HistoryOptions>([
  ...DEFAULT_KINDS.map(targeting("transactions")),
  ...REPLICATION_KINDS.map(targeting("replication")),
  ...CORRUPTION_EVENTS.map((event): [string, HistoryOptions] => [
    event,
    { scenario: "corruption", kinds: ["killAll"], faults: 3 },
  ]),
]);

Deno.test("cluster simulation: acknowledged data survives every kind of fault", async () => {
  const cluster = await prepareCluster();
  const counts: EventCounts = new Map();
  for (const seed of SEEDS) await simulateCluster(seed, cluster, counts, OPTIONS);
  let seed = SEEDS[0] + SEEDS.length;
  const isReplay = SEEDS.length < DEFAULT_RUNS || Object.values(OPTIONS).some(Boolean);
  const required = isReplay ? [] : [...REQUIRED_EVENTS];
  // A few random histories miss some kinds, and any change to the product alters which ones.
  for (const [event, options] of required) {
    for (let run = 0; run < EXTRA_RUNS_MAX && !counts.has(event); run++) {
      await simulateCluster(seed++, cluster, counts, options);
    }
  }
  console.log(Object.fromEntries([...counts].sort()));
  const missing = required.map(([event]) => event).filter((event) => !counts.has(event));
  assertEquals(missing, [], "these faults never took effect");
});

Deno.test("cluster simulation: the same seed produces the same history", async () => {
  const cluster = await prepareCluster();
  for (const scenario of SCENARIO_NAMES) {
    const first = await simulateCluster(SEEDS[0], cluster, new Map(), { scenario });
    assertEquals(await simulateCluster(SEEDS[0], cluster, new Map(), { scenario }), first);
  }
});

for (const [name, bug] of Object.entries(CLUSTER_BUGS)) {
  Deno.test(`cluster simulation: detects that ${name}`, async (t) => {
    const cluster = await prepareCluster();
    await findBug(t, bug, (seed) => simulateCluster(seed, cluster, new Map(), bug));
  });
}
