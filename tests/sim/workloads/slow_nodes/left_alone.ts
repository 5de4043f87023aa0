/** Histories in which the cluster must neither shrink an ISR early nor move a leader. */
import { DEMOTION_KEY } from "../../../../cluster/slow_broker/rules.ts";
import type { Machine } from "../../core/machine.ts";
import { InvariantViolationError, type Simulation } from "../../core/simulation.ts";
import { NodeOutage } from "../../faults/node_outage.ts";
import { delayFsyncs } from "../../faults/slow_node.ts";
import { boundLeaderMoves, forbidEarlyActions, forbidFencing, forbidNaming } from "./checks.ts";
import type { ClusterFactory, WatchedCluster } from "./cluster.ts";
import { evenLoad, evenTraffic, Load, type ProducerSpec } from "./load.ts";
import { randomFault, randomNode } from "./slow_node_history.ts";

/** Longer than any detection takes, and shorter than `takhin.log.dir.io.timeout.ms`. */
const DISTURBANCE_MS = 12_000;

/** Waits that were measured during a disturbance are still reported for this long after it. */
const AFTERMATH_MS = 6000;

const ROUND_TRIP_MS = 150;
const PAUSE_MS = 800;
const PAUSES = 3;

/** These pauses make writes late, but are below the failure timeout of 1.5 seconds. */
const LONG_PAUSE_MS_MIN = 1100;
const LONG_PAUSE_MS_MAX = 1300;

/** A hot partition, at a hundredth of its real size. More than one fetch is always outstanding. */
const HOT_PRODUCERS = 12;
const HOT_RECORD_BYTES = 9000;
const HOT_FETCH_BYTES_MAX = 10_000;
const HOT_REQUEST_MS = 1000;

/** This outlasts `replica.lag.time.max.ms`, and the interval of the check that enforces it. */
const HOT_PARTITION_MS = 47_000;

/** Starts the cluster and the load, and forbids every reaction to the disturbance. */
export async function expectNoReaction(
  cluster: WatchedCluster,
  disturb: (load: Load) => Promise<void>,
  producers?: readonly ProducerSpec[],
): Promise<void> {
  await cluster.start();
  forbidEarlyActions(cluster);
  forbidNaming(cluster);
  forbidFencing(cluster);
  const load = await Load.start(cluster, producers);
  await disturb(load);
  cluster.network.heal();
  await load.stop();
  await cluster.sim.sleep(AFTERMATH_MS);
  await load.verify();
}

/** Delays the packets between `machines` and all other nodes. */
function addRoundTrip(cluster: WatchedCluster, machines: readonly Machine[], ms: number): void {
  for (const from of cluster.machines) {
    for (const to of cluster.machines) {
      if (from === to || !(machines.includes(from) || machines.includes(to))) continue;
      cluster.network.delay(from.address, to.address, { packetMs: ms / 2 });
    }
  }
}

export function allLinksSlow(sim: Simulation, createCluster: ClusterFactory): Promise<void> {
  const cluster = createCluster();
  return expectNoReaction(cluster, async () => {
    const direction = sim.pick(["inbound", "outbound"] as const);
    const bytesPerSecond = evenTraffic(cluster.layout)[direction] * sim.between(40, 90) / 100;
    for (const { address } of cluster.brokers) {
      cluster.network.quality.limitBandwidth(address, direction, bytesPerSecond);
    }
    await sim.sleep(DISTURBANCE_MS);
  });
}

export function allDisksSlow(sim: Simulation, createCluster: ClusterFactory): Promise<void> {
  const cluster = createCluster();
  return expectNoReaction(cluster, async () => {
    const fsyncMs = sim.between(300, 1500);
    sim.log(`every fsync of a broker takes about ${fsyncMs} ms`);
    const delay = () => sim.sleep(Math.round(fsyncMs * sim.between(80, 120) / 100));
    const until = sim.sleep(DISTURBANCE_MS);
    await Promise.all(cluster.brokers.map((machine) => delayFsyncs(machine, delay, until)));
  });
}

export function stretchedCluster(sim: Simulation, createCluster: ClusterFactory): Promise<void> {
  const cluster = createCluster();
  return expectNoReaction(cluster, async (load) => {
    load.boundLatency();
    addRoundTrip(cluster, cluster.machines, ROUND_TRIP_MS);
    await sim.sleep(DISTURBANCE_MS);
  });
}

export function distantNode(sim: Simulation, createCluster: ClusterFactory): Promise<void> {
  const cluster = createCluster();
  return expectNoReaction(cluster, async (load) => {
    load.boundLatency();
    addRoundTrip(cluster, [sim.pick(cluster.machines)], ROUND_TRIP_MS);
    await sim.sleep(DISTURBANCE_MS);
  });
}

export function shortPauses(sim: Simulation, createCluster: ClusterFactory): Promise<void> {
  const cluster = createCluster();
  return expectNoReaction(cluster, async (load) => {
    load.boundLatency();
    for (let i = 0; i < PAUSES; i++) {
      const machine = sim.pick(cluster.machines);
      machine.hang();
      await sim.sleep(PAUSE_MS);
      machine.resume();
      await sim.sleep(sim.between(1000, 3000));
    }
  });
}

/** The paused broker may leave the ISRs in which writes wait for it. */
export async function longPause(sim: Simulation, createCluster: ClusterFactory): Promise<void> {
  const cluster = createCluster();
  await cluster.start();
  boundLeaderMoves(cluster, () => 0);
  const load = await Load.start(cluster);
  load.boundLatency();
  const pause = new NodeOutage("pause", randomNode(cluster));
  await pause.inject(sim.sleep(sim.between(LONG_PAUSE_MS_MIN, LONG_PAUSE_MS_MAX)));
  await sim.sleep(AFTERMATH_MS);
  await load.stop();
  await load.verify();
}

/** The other partitions are idle in half of the histories. */
export function hotPartition(sim: Simulation, createCluster: ClusterFactory): Promise<void> {
  const cluster = createCluster({}, { "replica.fetch.max.bytes": `${HOT_FETCH_BYTES_MAX}` });
  const { brokerIds } = cluster.layout;
  const partition = sim.between(0, brokerIds.length - 1);
  const producers = Array.from({ length: HOT_PRODUCERS }, (): ProducerSpec => ({
    topicPartition: { topic: "idle", partition },
    acks: "all",
    recordBytes: HOT_RECORD_BYTES,
    intervalMs: 0,
  }));
  if (sim.chance(50)) producers.push(...evenLoad(cluster.layout));
  const followers = cluster.topic("idle").replicationFactor - 1;
  const bytesPerSecond = followers * HOT_PRODUCERS * HOT_RECORD_BYTES * 1000 / HOT_REQUEST_MS;
  for (const direction of ["inbound", "outbound"] as const) {
    cluster.network.quality.limitBandwidth(brokerIds[partition], direction, bytesPerSecond);
  }
  return expectNoReaction(cluster, async (load) => {
    load.boundLatency();
    await sim.sleep(HOT_PARTITION_MS);
    const { latencyMs } = load.producers[0].acknowledgments.at(-1)!;
    if (latencyMs >= HOT_REQUEST_MS / 2) return;
    throw new InvariantViolationError(
      `expected a saturated link, but a write took ${latencyMs} ms`,
    );
  }, producers);
}

export async function rollingRestart(
  sim: Simulation,
  createCluster: ClusterFactory,
): Promise<void> {
  // A planned leader change may lose acks=1 records, as in Kafka.
  const cluster = createCluster({ hasAcksOneTopic: false });
  await cluster.start();
  forbidEarlyActions(cluster);
  forbidNaming(cluster);
  const load = await Load.start(cluster);
  for (const machine of sim.shuffled(cluster.machines)) {
    await cluster.within(`node ${machine.id} shuts down`, machine.stop());
    await sim.sleep(sim.between(1, 3000));
    await cluster.within(`node ${machine.id} starts`, machine.start());
    await cluster.untilIsrsAreFull();
  }
  await load.stop();
  await sim.sleep(AFTERMATH_MS);
  await load.verify();
}

/** The controller still names the slow node, and bypasses it if it is unresponsive. */
export async function demotionDisabled(
  sim: Simulation,
  createCluster: ClusterFactory,
): Promise<void> {
  const config = { [DEMOTION_KEY]: "false" };
  const cluster = createCluster({ hasAcksOneTopic: false }, config);
  await cluster.start();
  forbidEarlyActions(cluster);
  const load = await Load.start(cluster);
  const fault = randomFault(cluster);
  forbidFencing(cluster, (id) => id === fault.machine.id);
  boundLeaderMoves(cluster, () => 1);
  await fault.inject(sim.sleep(DISTURBANCE_MS));
  await load.stop();
  await cluster.untilIsrsAreFull();
  await load.verify();
}
