/** Histories in which one node is slow, and the cluster must keep serving without it. */
import type { Simulation } from "../../core/simulation.ts";
import type { ClusterFactory, WatchedCluster } from "./cluster.ts";
import { type ProducerSpec, WARM_UP_MS_MAX } from "./load.ts";
import { SlowNodeHistory } from "./slow_node_history.ts";

/** Most faults end before any of Kafka's timeouts. A long one can outlast all of them. */
const FAULT_MS_MIN = 7000;
const FAULT_MS_MAX = 13_000;
const LONG_FAULT_MS_MAX = 50_000;

/** Some flapping faults have gaps that are long enough for the node to return. */
const FLAPPING_MS = 70_000;
const FLAP_MS_MIN = 1000;
const FLAP_MS_MAX = 7000;
const GAPS_MS_MAX = [2000, 8000, 16_000];

const DOWNTIME_MS_MAX = 4000;

/** A leader remembers an acks=1 write for 10 seconds, and these producers pause for longer. */
const PRODUCER_PAUSE_MS = 12_000;
const PAUSING_PRODUCERS_PER_BROKER = 8;
const PAUSING_RECORD_BYTES = 100;

/** Their writes are spread over this time, in which a slow leader is usually replaced. */
const WRITE_SPREAD_MS = 5000;

export function faultDuration(
  sim: Simulation,
  durationMsMax: number = FAULT_MS_MAX,
): Promise<void> {
  return sim.sleep(sim.between(FAULT_MS_MIN, durationMsMax));
}

export async function steadyFault(sim: Simulation, createCluster: ClusterFactory): Promise<void> {
  const history = await SlowNodeHistory.start(sim, createCluster);
  await history.inject(faultDuration(sim, sim.pick([FAULT_MS_MAX, LONG_FAULT_MS_MAX])));
  await history.finish();
}

export async function flappingFault(sim: Simulation, createCluster: ClusterFactory): Promise<void> {
  const history = await SlowNodeHistory.start(sim, createCluster);
  const endMs = sim.nowMs + FLAPPING_MS;
  const gapMsMax = sim.pick(GAPS_MS_MAX);
  while (sim.nowMs < endMs) {
    await history.inject(sim.sleep(sim.between(FLAP_MS_MIN, FLAP_MS_MAX)));
    await sim.sleep(sim.between(FLAP_MS_MIN, gapMsMax));
  }
  await history.finish();
}

function pausingProducers(cluster: WatchedCluster): ProducerSpec[] {
  return Array.from({ length: cluster.topic("idle").partitionCount }, (_, partition) => ({
    topicPartition: { topic: "idle", partition },
    acks: "1",
    recordBytes: PAUSING_RECORD_BYTES,
    intervalMs: PRODUCER_PAUSE_MS,
    startMsMax: WRITE_SPREAD_MS,
  }));
}

/** The fault starts just before acks=1 producers end a pause. */
export async function acksOneAfterPause(
  sim: Simulation,
  createCluster: ClusterFactory,
): Promise<void> {
  const history = await SlowNodeHistory.start(sim, createCluster, {
    layout: { hasAcksOneTopic: true, idlePartitionsPerBroker: PAUSING_PRODUCERS_PER_BROKER },
    extraLoad: pausingProducers,
  });
  await sim.sleep(PRODUCER_PAUSE_MS - WARM_UP_MS_MAX);
  await history.inject(faultDuration(sim));
  await history.finish();
}

/** Another broker is down, so many ISRs are already at their floor. */
export async function faultWhileDegraded(
  sim: Simulation,
  createCluster: ClusterFactory,
): Promise<void> {
  const history = await SlowNodeHistory.start(sim, createCluster);
  const stopped = await history.stopOtherBroker();
  await history.inject(faultDuration(sim));
  await stopped.start();
  await history.finish();
}

/** The leader or a remaining follower crashes and restarts, and the fault continues. */
export async function crashAfterShrink(
  sim: Simulation,
  createCluster: ClusterFactory,
): Promise<void> {
  const history = await SlowNodeHistory.start(sim, createCluster);
  const fault = history.inject(faultDuration(sim));
  const crashed = await history.crashAfterEarlyShrink(fault);
  await sim.sleep(sim.between(1, DOWNTIME_MS_MAX));
  await Promise.all([fault, crashed?.start()]);
  await history.finish();
}

/** The fault ends when another broker crashes, so the slow one must replace it without delay. */
export async function slowNodeNeeded(
  sim: Simulation,
  createCluster: ClusterFactory,
): Promise<void> {
  const history = await SlowNodeHistory.start(sim, createCluster);
  const crashing = history.crashAfterEarlyShrink(faultDuration(sim));
  await history.inject(crashing);
  const crashed = await crashing;
  if (crashed !== null) {
    await history.untilIsrsRecoverFrom(crashed);
    await crashed.start();
  }
  await history.finish();
}
