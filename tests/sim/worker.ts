/** A thread that simulates clusters for `tools/simulate.ts`, one history after the other. */
import { BrokenPromiseError, type Counts } from "./core/simulation.ts";
import { simulateOperator } from "./workloads/operator/history.ts";
import { prepareCluster } from "./clusters/prepared_cluster.ts";
import { type ScenarioName, simulateCluster } from "./workloads/scenarios.ts";

/** What is asked for. */
export interface HistoryWanted {
  readonly seed: number;
  /** How many troubles there are; as many as the seed says unless given. */
  readonly troubles?: number;
  /** The scenario to run (default: selected by the seed). */
  readonly scenario?: ScenarioName | "operator";
}

/** What came of it. */
export interface HistoryDone {
  readonly counts: Counts;
  /** What went wrong, and all that had happened; null for nothing. */
  readonly failure: string | null;
}

const scope = self as unknown as {
  onmessage: (event: MessageEvent<HistoryWanted>) => void;
  postMessage(done: HistoryDone): void;
};

const cluster = prepareCluster();

async function simulate({ seed, troubles, scenario }: HistoryWanted): Promise<HistoryDone> {
  const counts: Counts = new Map();
  try {
    if (scenario === "operator") await simulateOperator(seed, counts);
    else await simulateCluster(seed, await cluster, counts, { troubles, scenario });
    return { counts, failure: null };
  } catch (error) {
    if (error instanceof BrokenPromiseError) return { counts, failure: error.message };
    return { counts, failure: `CLUSTER_SEED=${seed}: ${(error as Error).stack}` };
  }
}

scope.onmessage = async ({ data }) => scope.postMessage(await simulate(data));
