/** Seeded histories with slow nodes, and with disturbances that must not be mistaken for one. */
import { type EventCounts, runHistory, Simulation } from "../../core/simulation.ts";
import { SLOWNESS_KINDS } from "../../faults/slow_node.ts";
import { type ClusterFactory, WatchedCluster } from "./cluster.ts";
import { controllerLossy, controllersIsolated, controllersRejected } from "./controller_links.ts";
import { randomLayout } from "./layout.ts";
import {
  allDisksSlow,
  allLinksSlow,
  demotionDisabled,
  distantNode,
  hotPartition,
  longPause,
  rollingRestart,
  shortPauses,
  stretchedCluster,
} from "./left_alone.ts";
import { manyPartitionsOutage, manyPartitionsSlow } from "./many_partitions.ts";
import {
  acksOneAfterPause,
  crashAfterShrink,
  faultWhileDegraded,
  flappingFault,
  slowNodeNeeded,
  steadyFault,
} from "./one_slow_node.ts";
import { newBrokerSaturated, slowNodeDrained } from "./reassignments.ts";

const SCENARIOS = {
  steadyFault,
  flappingFault,
  faultWhileDegraded,
  crashAfterShrink,
  slowNodeNeeded,
  acksOneAfterPause,
  manyPartitionsOutage,
  manyPartitionsSlow,
  slowNodeDrained,
  newBrokerSaturated,
  controllersIsolated,
  controllersRejected,
  controllerLossy,
  allLinksSlow,
  allDisksSlow,
  stretchedCluster,
  distantNode,
  shortPauses,
  longPause,
  hotPartition,
  rollingRestart,
  demotionDisabled,
} as const;

export type SlowScenario = keyof typeof SCENARIOS;

export const SLOW_SCENARIO_NAMES = Object.keys(SCENARIOS) as readonly SlowScenario[];

/** Each scenario in turn gets enough consecutive seeds for every kind of slowness. */
export function slowScenarioOf(seed: number): SlowScenario {
  return SLOW_SCENARIO_NAMES[Math.floor(seed / SLOWNESS_KINDS.length) % SLOW_SCENARIO_NAMES.length];
}

/** The virtual time after which a history counts as stuck. It covers the longest probation. */
const HISTORY_MS_MAX = 500_000;

/** Returns the event log. Throws `InvariantViolationError` with that log if a check fails. */
export async function simulateSlowNodes(
  seed: number,
  counts: EventCounts,
  scenario: SlowScenario,
): Promise<string> {
  const sim = new Simulation(seed, counts);
  const clusters: WatchedCluster[] = [];
  const createCluster: ClusterFactory = (options = {}, config = {}) => {
    const cluster = new WatchedCluster(sim, randomLayout(sim, options), config);
    clusters.push(cluster);
    return cluster;
  };
  const replay = `SLOW_SCENARIO=${scenario} SLOW_SEED=${seed} SLOW_RUNS=1`;
  try {
    return await runHistory(sim, replay, SCENARIOS[scenario](sim, createCluster), HISTORY_MS_MAX);
  } finally {
    for (const cluster of clusters) cluster.abandon();
  }
}
