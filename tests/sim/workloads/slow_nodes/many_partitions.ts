/** Histories with many idle partitions, whose leader changes cost so much CPU time that one can cause the next. */
import type { Simulation } from "../../core/simulation.ts";
import { NodeOutage } from "../../faults/node_outage.ts";
import type { ClusterFactory } from "./cluster.ts";
import { faultDuration } from "./one_slow_node.ts";
import { type HistoryOptions, randomNode, SlowNodeHistory } from "./slow_node_history.ts";

const IDLE_PARTITIONS_PER_BROKER = 10;

/** Taking over all partitions of a broker takes up to six seconds. */
const NEW_LEADER_MS = [0, 100, 300, 500, 500];
const FOLLOWER_PERCENTS = [5, 20, 50];

/** The longest slice exceeds the failure timeout. */
const SLICES_MS = [200, 600, 1200, 1800];

const OUTAGE_MS_MIN = 1000;
const OUTAGE_MS_MAX = 5000;

/** The load continues for this long after the fault, so that the return of the leaderships delays writes too. */
const AFTERMATH_MS = 20_000;

function randomOptions(sim: Simulation): HistoryOptions {
  const newLeaderMs = sim.pick(NEW_LEADER_MS);
  const followerMs = newLeaderMs * sim.pick(FOLLOWER_PERCENTS) / 100;
  const cost = { newLeaderMs, followerMs, sliceMs: sim.pick(SLICES_MS) };
  sim.log(`a leader change costs ${JSON.stringify(cost)}`);
  return {
    layout: { idlePartitionsPerBroker: IDLE_PARTITIONS_PER_BROKER },
    leaderChangeCost: newLeaderMs === 0 ? null : cost,
  };
}

export async function manyPartitionsOutage(
  sim: Simulation,
  createCluster: ClusterFactory,
): Promise<void> {
  const history = await SlowNodeHistory.start(sim, createCluster, {
    ...randomOptions(sim),
    createFault: (cluster) =>
      new NodeOutage(sim.chance(70) ? "pause" : "kill", randomNode(cluster)),
  });
  await history.inject(sim.sleep(sim.between(OUTAGE_MS_MIN, OUTAGE_MS_MAX)));
  await sim.sleep(AFTERMATH_MS);
  await history.finish();
}

export async function manyPartitionsSlow(
  sim: Simulation,
  createCluster: ClusterFactory,
): Promise<void> {
  const history = await SlowNodeHistory.start(sim, createCluster, randomOptions(sim));
  await history.inject(faultDuration(sim));
  await sim.sleep(AFTERMATH_MS);
  await history.finish();
}
