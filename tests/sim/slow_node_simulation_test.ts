/**
 * Slow, lossy and flapping nodes, faults between controllers and brokers, and disturbances that the
 * cluster must tolerate without reacting.
 *
 * SLOW_RUNS and SLOW_SEED select the seeds, and SLOW_SCENARIO limits the run to one scenario.
 */
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { seedsOf } from "../../lib/testing/runs.ts";
import { findBug } from "./bugs/planted_bug.ts";
import { SLOW_NODE_BUGS } from "./bugs/slow_node_bugs.ts";
import type { EventCounts } from "./core/simulation.ts";
import { SLOWNESS_KINDS } from "./faults/slow_node.ts";
import { simulateSlowNodes, type SlowScenario } from "./workloads/slow_nodes/history.ts";
import {
  CRASH_AFTER_SHRINK,
  EARLY_MOVE,
  EARLY_SHRINK,
  SLOW_NODE_REPORTED,
} from "./workloads/slow_nodes/slow_node_history.ts";

const SELECTED = Deno.env.get("SLOW_SCENARIO");

/** This many consecutive seeds include every kind of slowness. */
const ALL_KINDS = SLOWNESS_KINDS.length;

interface ScenarioTest {
  readonly expectation: string;
  readonly runs: number;
  /** The events that prove that the histories reached the situation under test. */
  readonly events?: readonly string[];
}

const TESTS: Readonly<Record<SlowScenario, ScenarioTest>> = {
  steadyFault: {
    expectation: "writes avoid a slow node, and it rejoins the ISRs afterward",
    runs: 2 * ALL_KINDS,
    events: [EARLY_SHRINK, EARLY_MOVE, SLOW_NODE_REPORTED],
  },
  flappingFault: {
    expectation: "a flapping node causes a bounded number of ISR and leader changes",
    runs: ALL_KINDS,
    events: [EARLY_SHRINK],
  },
  faultWhileDegraded: {
    expectation: "no ISR shrinks below its floor if another broker is down",
    runs: ALL_KINDS,
  },
  crashAfterShrink: {
    expectation: "a crash right after an early shrink loses no acknowledged record",
    runs: 2 * ALL_KINDS,
    events: [CRASH_AFTER_SHRINK],
  },
  slowNodeNeeded: {
    expectation: "a slow node rejoins without probation if an ISR needs it",
    runs: ALL_KINDS,
    events: [CRASH_AFTER_SHRINK],
  },
  acksOneAfterPause: {
    expectation: "a slow leader loses no acks=1 record of a partition that was idle",
    runs: 6,
  },
  manyPartitionsOutage: {
    expectation: "an expensive failover after a pause or a kill causes no further one",
    runs: 5,
  },
  manyPartitionsSlow: {
    expectation: "an expensive move away from a slow node causes no further one",
    runs: 1,
  },
  slowNodeDrained: { expectation: "writes avoid a slow node while it is being drained", runs: 2 },
  newBrokerSaturated: {
    expectation: "a new broker is not blamed for a copy that delays no write",
    runs: 1,
  },
  controllersIsolated: {
    expectation: "controllers that briefly lose all brokers fence none",
    runs: 4,
  },
  controllersRejected: {
    expectation: "a new controller fences no broker if all reject its connections",
    runs: 4,
  },
  controllerLossy: { expectation: "a controller that loses packets fences no broker", runs: 2 },
  allLinksSlow: { expectation: "no node is blamed if all links are overloaded", runs: 3 },
  allDisksSlow: { expectation: "no node is blamed if all disks are slow", runs: 3 },
  stretchedCluster: { expectation: "no node is blamed for a 150 ms round trip", runs: 2 },
  distantNode: { expectation: "one distant node is not blamed", runs: 2 },
  shortPauses: { expectation: "no node is blamed for a pause of 800 ms", runs: 3 },
  longPause: { expectation: "a pause of 1.2 seconds moves no leader", runs: 5 },
  hotPartition: { expectation: "no node is blamed if a partition saturates its leader", runs: 2 },
  rollingRestart: { expectation: "no node is blamed during a rolling restart", runs: 3 },
  demotionDisabled: {
    expectation: "a slow node keeps its roles if demotion is disabled",
    runs: ALL_KINDS,
  },
};

for (const scenario of Object.keys(TESTS) as SlowScenario[]) {
  if (SELECTED !== undefined && scenario !== SELECTED) continue;
  const { expectation, runs, events = [] } = TESTS[scenario];
  Deno.test(`slow node simulation: ${expectation}`, async () => {
    const seeds = seedsOf("SLOW", runs);
    const counts: EventCounts = new Map();
    for (const seed of seeds) await simulateSlowNodes(seed, counts, scenario);
    if (seeds.length < runs) return;
    for (const event of events) assert(counts.has(event), `expected the event "${event}"`);
  });
}

if (SELECTED === undefined) {
  Deno.test("slow node simulation: the same seed produces the same history", async () => {
    const seed = SLOWNESS_KINDS.indexOf("packetLoss");
    assertEquals(
      await simulateSlowNodes(seed, new Map(), "steadyFault"),
      await simulateSlowNodes(seed, new Map(), "steadyFault"),
    );
  });

  for (const [name, bug] of Object.entries(SLOW_NODE_BUGS)) {
    Deno.test(`slow node simulation: detects that ${name}`, async (t) => {
      await findBug(t, bug, (seed) => simulateSlowNodes(seed, new Map(), bug.scenario));
    });
  }
}
