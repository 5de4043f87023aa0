/** One replica of each partition is corrupted between clean and unclean stops, at every `min.insync.replicas`. */
import { AdminClient } from "../clients/admin_client.ts";
import { NODE_IDS } from "../core/machine.ts";
import { CorruptedPartition } from "./corrupted_partition.ts";
import type { SimulatedCluster } from "../clusters/simulated_cluster.ts";
import { FaultInjector, type FaultKind } from "../faults/fault_injector.ts";
import type { Scenario } from "./scenario.ts";

/** No fault here loses data, so that the corrupted replica is the only one that does. */
const KINDS: readonly FaultKind[] = [
  "restart",
  "restartAll",
  "restartAll",
  "kill",
  "killAll",
  "killAll",
  "killAtDiskWrite",
  "interruptStartup",
  "hang",
  "isolate",
  "slowDisk",
];

const FAULTS_PER_ROUND = 3;
const LOADING_MS_MAX = 100;

/** The number of successful sends to each partition before the first fault. */
const INITIAL_SENDS = 4;

export const corruptionScenario: Scenario = async (cluster, faults, kinds = KINDS) => {
  const { sim, machines } = cluster;
  cluster.start({
    "log.initial.task.delay.ms": "100",
    "log.flush.offset.checkpoint.interval.ms": sim.pick(["200", "60000"]),
    "replica.high.watermark.checkpoint.interval.ms": sim.pick(["200", "5000"]),
  }, LOADING_MS_MAX);
  await cluster.untilHealthy();
  const partitions = await Promise.all(NODE_IDS.map((_, i) => createPartition(cluster, i + 1)));
  for (const machine of machines) {
    machine.isExpectedError = (line) =>
      partitions.some(({ name, isCorrupted }) => isCorrupted && line.includes(name));
  }
  for (let remaining = faults; remaining > 0; remaining -= FAULTS_PER_ROUND) {
    await runRound(cluster, partitions, Math.min(remaining, FAULTS_PER_ROUND), kinds);
  }
  cluster.invariants.checkEnd();
};

async function createPartition(
  cluster: SimulatedCluster,
  minIsr: number,
): Promise<CorruptedPartition> {
  const { sim } = cluster;
  const admin = new AdminClient(cluster.createClient());
  const name = `min-isr-${minIsr}`;
  cluster.invariants.corruptedTopics.add(name);
  await admin.createTopic({
    name,
    numPartitions: 1,
    replicationFactor: NODE_IDS.length,
    configs: {
      "min.insync.replicas": `${minIsr}`,
      "internal.segment.bytes": sim.pick(["10000", "30000", "1000000"]),
      "index.interval.bytes": sim.pick(["500", "4096"]),
      ...(sim.chance(20) ? { "flush.messages": `${sim.between(1, 10)}` } : {}),
    },
  });
  const partition = new CorruptedPartition(cluster, admin, { topic: name, partition: 0 });
  for (let sent = 0; sent < INITIAL_SENDS;) {
    if (await partition.producer.send()) sent++;
    else await admin.client.backOff();
  }
  return partition;
}

async function runRound(
  cluster: SimulatedCluster,
  partitions: readonly CorruptedPartition[],
  faults: number,
  kinds: readonly FaultKind[],
): Promise<void> {
  const { sim, machines } = cluster;
  await cluster.untilHealthy();
  for (const partition of partitions) partition.startRound();
  let isDone = false;
  for (const machine of machines) {
    machine.beforeStart = () => {
      if (isDone) return;
      for (const partition of partitions) partition.maybeCorrupt(machine);
    };
  }
  const producing = partitions.map(({ producer }) => sim.watch(producer.run(() => isDone)));
  await new FaultInjector(cluster, [], kinds).run(faults);
  cluster.endFaults();
  isDone = true;
  await Promise.all(producing);
  for (const partition of partitions) {
    await cluster.until(
      () => "the nodes did not start",
      () => machines.every(({ broker }) => broker !== null),
    );
    await partition.repair();
  }
  await cluster.untilIdle();
  for (const partition of partitions) partition.check();
}
