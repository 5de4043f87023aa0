/** The contenders of a comparison: the clusters, and the floor that `floor_node.ts` describes. */
import { sleep } from "../../tests/support/sleep.ts";
import { withBaseline } from "../brokers/baseline.ts";
import type { PartContext } from "../parts/part.ts";
import { Floor } from "./floor.ts";
import { LoadedCluster } from "./loaded_cluster.ts";
import { type Contender, startWindow } from "./workload.ts";

const SETTLED_CORES = 0.3;
const SETTLE_STEP_MS = 200;
const SETTLE_STEPS_MAX = 25;

/** Starts a secured cluster of each kind, and of the previous release. `running` owns them. */
export async function startContenders(
  context: PartContext,
  running: AsyncDisposableStack,
): Promise<{ readonly clusters: readonly LoadedCluster[]; readonly floor: Floor }> {
  const clusters: LoadedCluster[] = [];
  for (const kind of await withBaseline(context.brokers, context.directory)) {
    clusters.push(running.use(await LoadedCluster.secured(context, kind)));
  }
  return { clusters, floor: await Floor.start(context.directory, running) };
}

/** Waits for the background work of the previous run, such as compiling and deleting files. */
export async function settle(contenders: readonly Contender[]): Promise<void> {
  for (let step = 0; step < SETTLE_STEPS_MAX; step++) {
    const endWindow = startWindow(contenders.flatMap(({ pids }) => pids), 0);
    await sleep(SETTLE_STEP_MS);
    if (endWindow(0).cores < SETTLED_CORES) return;
  }
}
