/**
 * One history from one seed. The seed selects a scenario, which runs a workload on a cluster with faults,
 * heals the cluster, and compares its state with the responses that the clients received.
 */
import { type EventCounts, runHistory, Simulation } from "../core/simulation.ts";
import { corruptionScenario } from "./corruption_scenario.ts";
import { metadataScenario } from "./metadata_scenario.ts";
import type { PreparedCluster } from "../clusters/prepared_cluster.ts";
import { SimulatedCluster } from "../clusters/simulated_cluster.ts";
import { repairScenario } from "./repair/history.ts";
import { replicationScenario } from "./replication_scenario.ts";
import { shareScenario } from "./share/history.ts";
import { tieringScenario } from "./tiering/history.ts";
import { transactionScenario } from "./transaction_scenario.ts";
import type { FaultKind } from "../faults/fault_injector.ts";

/** The maximum number of faults in a short history. */
const FAULTS_MAX = 6;

/** A simulation fails if it takes longer than a base time plus a time per fault, in milliseconds. */
const BASE_TIMEOUT_MS = 100_000;
const TIMEOUT_MS_PER_FAULT = 10_000;

const SCENARIOS = {
  transactions: transactionScenario,
  metadata: metadataScenario,
  corruption: corruptionScenario,
  replication: replicationScenario,
  tiering: tieringScenario,
  share: shareScenario,
  repair: repairScenario,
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
  "replication",
];

export interface HistoryOptions {
  /** The scenario to run (default: selected by the seed). */
  readonly scenario?: ScenarioName;
  /** The kinds of faults to inject (default: all that the scenario supports). */
  readonly kinds?: readonly FaultKind[];
  /** The number of faults (default: up to `FAULTS_MAX`). */
  readonly faults?: number;
}

/** Returns the event log. Throws `InvariantViolationError` with the event log if an invariant is violated. */
export async function simulateCluster(
  seed: number,
  prepared: PreparedCluster,
  counts: EventCounts,
  options: HistoryOptions = {},
): Promise<string> {
  const { faults, kinds, scenario = SCENARIO_MIX[seed % SCENARIO_MIX.length] } = options;
  const sim = new Simulation(seed, counts, prepared.endMs);
  const cluster = new SimulatedCluster(sim, prepared);
  sim.count(`scenario: ${scenario}`);
  const length = faults === undefined ? "" : ` CLUSTER_FAULTS=${faults}`;
  const only = kinds === undefined ? "" : ` CLUSTER_KINDS=${kinds}`;
  const replay = `CLUSTER_SCENARIO=${scenario} CLUSTER_SEED=${seed} CLUSTER_RUNS=1${length}${only}`;
  const timeoutMs = BASE_TIMEOUT_MS + TIMEOUT_MS_PER_FAULT * (faults ?? 0);
  try {
    const workload = SCENARIOS[scenario](cluster, faults ?? sim.between(1, FAULTS_MAX), kinds);
    return await runHistory(sim, replay, workload, timeoutMs);
  } finally {
    cluster.abandon();
  }
}
