import type { SimulatedCluster } from "../clusters/simulated_cluster.ts";
import type { FaultKind } from "../faults/fault_injector.ts";

/** Runs a workload while it injects `faults` faults of the given kinds, then checks the result. */
export type Scenario = (
  cluster: SimulatedCluster,
  faults: number,
  kinds?: readonly FaultKind[],
) => Promise<void>;
