/** One replica of each partition is corrupted between clean and unclean stops, at every `min.insync.replicas`. */
import { AdminClient } from "../clients/admin_client.ts";
import { CorruptedPartition } from "./corrupted_partition.ts";
import { NODES } from "../clusters/prepared_cluster.ts";
import type { Scenario, SimulatedCluster } from "../clusters/simulated_cluster.ts";
import { type Trouble, Troubles } from "../faults/fault_injector.ts";

/** No fault here loses data, so that the corrupted replica is the only one that does. */
const KINDS: readonly Trouble[] = [
  "restart",
  "restartAll",
  "restartAll",
  "kill",
  "killAll",
  "killAll",
  "killAtChange",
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
  const { world, machines } = cluster;
  cluster.start({
    "log.initial.task.delay.ms": "100",
    "log.flush.offset.checkpoint.interval.ms": world.pick(["200", "60000"]),
    "replica.high.watermark.checkpoint.interval.ms": world.pick(["200", "5000"]),
  }, LOADING_MS_MAX);
  await cluster.untilHealthy();
  const partitions = await Promise.all(NODES.map((_, i) => createPartition(cluster, i + 1)));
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
  const { world } = cluster;
  const admin = new AdminClient(cluster.newClient());
  const name = `min-isr-${minIsr}`;
  cluster.invariants.corruptedTopics.add(name);
  await admin.createTopic({
    name,
    numPartitions: 1,
    replicationFactor: NODES.length,
    configs: {
      "min.insync.replicas": `${minIsr}`,
      "internal.segment.bytes": world.pick(["10000", "30000", "1000000"]),
      "index.interval.bytes": world.pick(["500", "4096"]),
      ...(world.chance(20) ? { "flush.messages": `${world.between(1, 10)}` } : {}),
    },
  });
  const partition = new CorruptedPartition(cluster, admin, { topic: name, partition: 0 });
  for (let sent = 0; sent < INITIAL_SENDS;) {
    if (await partition.producer.send()) sent++;
    else await admin.client.pause();
  }
  return partition;
}

async function runRound(
  cluster: SimulatedCluster,
  partitions: readonly CorruptedPartition[],
  faults: number,
  kinds: readonly Trouble[],
): Promise<void> {
  const { world, machines } = cluster;
  await cluster.untilHealthy();
  for (const partition of partitions) partition.startRound();
  let isOver = false;
  for (const machine of machines) {
    machine.beforeStart = () => {
      if (isOver) return;
      for (const partition of partitions) partition.maybeCorrupt(machine);
    };
  }
  const producing = partitions.map(({ producer }) => world.watch(producer.run(() => isOver)));
  await new Troubles(cluster, [], kinds).run(faults);
  cluster.endFaults();
  isOver = true;
  await Promise.all(producing);
  for (const partition of partitions) {
    await cluster.until(
      () => "the nodes do not start",
      () => machines.every(({ broker }) => broker !== null),
    );
    await partition.repair();
  }
  await cluster.untilIdle();
  for (const partition of partitions) partition.check();
}
