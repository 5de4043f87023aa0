/**
 * Busy idempotent producers write while leaders change and followers fall behind. No acknowledged
 * record may be lost, duplicated or reordered.
 */
import type { TopicPartition } from "../../../storage/topic_partition.ts";
import { checkProduced } from "../checks/records.ts";
import { Producer } from "../clients/producer.ts";
import { FaultInjector, type FaultKind, REPLICATION_KINDS } from "../faults/fault_injector.ts";
import type { Scenario } from "./scenario.ts";

const PARTITIONS: readonly TopicPartition[] = [
  { topic: "a", partition: 0 },
  { topic: "a", partition: 1 },
];

const KINDS: readonly FaultKind[] = [
  ...REPLICATION_KINDS,
  "flapLeadership",
  "flapLeadership",
  "kill",
  "losePower",
  "wipe",
  "isolate",
  "blockLink",
  "closePort",
  "slowConnects",
];

/** The first producer of each partition writes in almost every leader epoch. The second lags. */
const CLIENTS = [{ thinkTimeMsMax: 20, timeoutMs: 200 }, { thinkTimeMsMax: 60 }];

export const RECORD_ACKNOWLEDGED = "replication: record acknowledged";

export const replicationScenario: Scenario = async (cluster, faults, kinds = KINDS) => {
  const { sim } = cluster;
  cluster.start({}, 0);
  await cluster.untilHealthy();
  const producers = PARTITIONS.flatMap((partition, i) =>
    CLIENTS.map((options, j) => new Producer(cluster.createClient(options), `p${i}${j}`, partition))
  );
  let isDone = false;
  const producing = producers.map((producer) => sim.watch(producer.run(() => isDone)));
  await cluster.until(
    () => "no records were acknowledged before the first fault",
    () => producers.every(({ acknowledged }) => acknowledged.length > 0),
  );
  await new FaultInjector(cluster, PARTITIONS, kinds).run(faults);
  isDone = true;
  await cluster.heal();
  await Promise.all(producing);
  await cluster.untilIdle();
  cluster.invariants.checkEnd();
  for (const producer of producers) {
    await checkProduced(cluster.createClient(), producer);
    sim.count(RECORD_ACKNOWLEDGED, producer.acknowledged.length);
  }
};
