/** The worker thread of `tools/simulate.ts`. It runs one history per message. */
import { type EventCounts, InvariantViolationError } from "./core/simulation.ts";
import { simulateOperator } from "./workloads/operator/history.ts";
import { prepareCluster } from "./clusters/prepared_cluster.ts";
import type { ShapeName } from "./clusters/shape.ts";
import { type ScenarioName, simulateCluster } from "./workloads/scenarios.ts";
import { simulateShapes } from "./workloads/shapes/history.ts";
import {
  simulateSlowNodes,
  type SlowScenario,
  slowScenarioOf,
} from "./workloads/slow_nodes/history.ts";

export interface HistoryRequest {
  readonly seed: number;
  /** The number of faults (default: selected by the seed). */
  readonly faults?: number;
  /** The scenario to run (default: selected by the seed). */
  readonly scenario?: ScenarioName | "operator" | "shapes" | "slow";
  /** The initial shape in the `shapes` scenario (default: selected by the seed). */
  readonly shape?: ShapeName;
  /** The part of the `slow` scenario (default: selected by the seed). */
  readonly slow?: SlowScenario;
}

export interface HistoryResult {
  readonly counts: EventCounts;
  /** The failure with its event log, or null if the simulation passed. */
  readonly failure: string | null;
}

const scope = self as unknown as {
  onmessage: (event: MessageEvent<HistoryRequest>) => void;
  postMessage(done: HistoryResult): void;
};

const cluster = prepareCluster();

async function simulate(
  { seed, faults, scenario, shape, slow }: HistoryRequest,
): Promise<HistoryResult> {
  const counts: EventCounts = new Map();
  try {
    if (scenario === "operator") await simulateOperator(seed, counts);
    else if (scenario === "shapes") await simulateShapes(seed, counts, { shape });
    else if (scenario === "slow") {
      await simulateSlowNodes(seed, counts, slow ?? slowScenarioOf(seed));
    } else await simulateCluster(seed, await cluster, counts, { faults, scenario });
    return { counts, failure: null };
  } catch (error) {
    if (error instanceof InvariantViolationError) return { counts, failure: error.message };
    return { counts, failure: Deno.inspect(error) };
  }
}

scope.onmessage = async ({ data }) => scope.postMessage(await simulate(data));
