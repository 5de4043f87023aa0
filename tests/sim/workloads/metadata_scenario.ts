/** Admin clients change topics and settings while nodes start, stop, fail over and have I/O errors. */
import type { TopicPartition } from "../../../storage/topic_partition.ts";
import { internalsOf } from "../core/internals.ts";
import { NODE_IDS } from "../core/machine.ts";
import type { Simulation } from "../core/simulation.ts";
import { AdminClient } from "../clients/admin_client.ts";
import { Producer } from "../clients/producer.ts";
import { Consumer } from "../clients/consumer.ts";
import { configSettings, SettingsClient } from "../clients/settings_client.ts";
import { TopicChurn } from "../clients/topic_churn.ts";
import type { Scenario } from "./scenario.ts";
import { checkConsumed } from "./transaction_scenario.ts";
import { DEFAULT_KINDS, FaultInjector, type FaultKind } from "../faults/fault_injector.ts";
import { CHURN_PREFIX } from "../checks/health.ts";

const WRITTEN: TopicPartition = { topic: "a", partition: 0 };

/** Transitions of nodes and of the active controller are more frequent than in other scenarios. */
const KINDS: readonly FaultKind[] = [
  ...DEFAULT_KINDS,
  "restart",
  "restart",
  "isolateController",
  "failIo",
  "failIo",
];

const LOADING_MS_MAX = 300;

/** A client with a short timeout retries while its first attempt is still in flight. */
const CLIENT_TIMEOUTS_MS = [60, 200, 700];

/** In most histories, snapshots and checkpoints are frequent enough to coincide with faults. */
function randomConfig(sim: Simulation): Record<string, string> {
  const snapshots = {
    "metadata.log.max.record.bytes.between.snapshots": `${sim.between(1000, 5000)}`,
    "internal.metadata.log.segment.bytes": `${sim.between(2000, 8000)}`,
    "metadata.max.retention.bytes": "1",
    "internal.metadata.delete.delay.millis": "100",
  };
  const checkpoints = {
    "log.initial.task.delay.ms": "100",
    "log.flush.offset.checkpoint.interval.ms": "300",
    "log.flush.start.offset.checkpoint.interval.ms": "300",
    "replica.high.watermark.checkpoint.interval.ms": "300",
    "log.segment.delete.delay.ms": "100",
  };
  return {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
    ...(sim.chance(60) ? snapshots : {}),
    ...(sim.chance(60) ? checkpoints : {}),
  };
}

export const metadataScenario: Scenario = async (cluster, faults, kinds = KINDS) => {
  const { sim, machines } = cluster;
  cluster.start(randomConfig(sim), LOADING_MS_MAX);
  const createAdmin = () =>
    new AdminClient(cluster.createClient({ timeoutMs: sim.pick(CLIENT_TIMEOUTS_MS) }));
  const producer = new Producer(cluster.createClient(), "p0", WRITTEN);
  const topics = [0, 1].map((i) => new TopicChurn(createAdmin(), `${CHURN_PREFIX}${i}`));
  const settings = new SettingsClient(createAdmin(), "s", configSettings(["a", "b"], NODE_IDS));
  let isDone = false;
  const running = [producer, settings, ...topics]
    .map((each) => sim.watch(each.run(() => isDone)));
  await new FaultInjector(cluster, [WRITTEN], kinds).run(faults);
  // The last fault may have restarted a node that is still loading its logs.
  await sim.sleep(sim.between(1, LOADING_MS_MAX));
  isDone = true;
  await cluster.heal();
  await Promise.all(running);
  const consumer = new Consumer(cluster.createClient(), WRITTEN, false);
  await checkConsumed(cluster, consumer, producer.acknowledged);
  await cluster.untilIdle();
  cluster.invariants.checkEnd();
  for (const { id, broker } of machines) {
    const { image } = internalsOf(broker!).metadata.loader;
    settings.check(id, image);
    for (const topic of topics) topic.check(broker!, image);
  }
};
