/**
 * One history from one seed. The seed selects a scenario, which runs a workload on a cluster with faults,
 * heals the cluster, and compares its state with the responses that the clients received.
 */
import { BrokenPromiseError, type Counts, drive, World } from "../core/simulation.ts";
import { corruptionScenario } from "./corruption_scenario.ts";
import { metadataScenario } from "./metadata_scenario.ts";
import type { PreparedCluster } from "../clusters/prepared_cluster.ts";
import { SimulatedCluster } from "../clusters/simulated_cluster.ts";
import { transactionScenario } from "./transaction_scenario.ts";
import type { Trouble } from "../faults/fault_injector.ts";

/** The maximum number of faults in a short history. */
const TROUBLES_MAX = 6;

/** A history fails if it takes longer than a base time plus a time per fault, in milliseconds. */
const END_MS = 100_000;
const END_MS_PER_TROUBLE = 10_000;

const SCENARIOS = {
  transactions: transactionScenario,
  metadata: metadataScenario,
  corruption: corruptionScenario,
} as const;

export type ScenarioName = keyof typeof SCENARIOS;

export const SCENARIO_NAMES = Object.keys(SCENARIOS) as readonly ScenarioName[];

/** Consecutive seeds cycle through this list. */
const SCENARIO_MIX: readonly ScenarioName[] = [
  "transactions",
  "metadata",
  "corruption",
  "transactions",
  "metadata",
  "corruption",
  "transactions",
];

export interface HistoryOptions {
  /** The scenario to run (default: selected by the seed). */
  readonly scenario?: ScenarioName;
  /** The kinds of faults to inject (default: all that the scenario supports). */
  readonly kinds?: readonly Trouble[];
  /** The number of faults (default: up to `TROUBLES_MAX`). */
  readonly troubles?: number;
}

/** Returns the event log. Throws `BrokenPromiseError` with the event log if an invariant is violated. */
export async function simulateCluster(
  seed: number,
  prepared: PreparedCluster,
  counts: Counts,
  options: HistoryOptions = {},
): Promise<string> {
  const { troubles, kinds, scenario = SCENARIO_MIX[seed % SCENARIO_MIX.length] } = options;
  const world = new World(seed, counts, prepared.endMs);
  const cluster = new SimulatedCluster(world, prepared);
  world.count(`scenario: ${scenario}`);
  try {
    const history = SCENARIOS[scenario](cluster, troubles ?? world.between(1, TROUBLES_MAX), kinds);
    await drive(world, history, END_MS + END_MS_PER_TROUBLE * (troubles ?? 0));
    if (world.failure !== null) throw world.failure;
    return world.story;
  } catch (error) {
    if (!(error instanceof BrokenPromiseError)) throw error;
    const length = troubles === undefined ? "" : ` CLUSTER_TROUBLES=${troubles}`;
    const replay = `CLUSTER_SCENARIO=${scenario} CLUSTER_SEED=${seed} CLUSTER_RUNS=1${length}`;
    error.message = `${replay}: ${error.message}\n${world.story}`;
    throw error;
  } finally {
    cluster.abandon();
  }
}
