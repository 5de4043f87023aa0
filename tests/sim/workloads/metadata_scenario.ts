/** Admin clients change topics and settings while nodes start, stop, fail over and have I/O errors. */
import type { World } from "../core/simulation.ts";
import { AdminClient } from "../clients/admin_client.ts";
import { inside } from "../checks/invariants.ts";
import { NODES } from "../clusters/prepared_cluster.ts";
import { Producer } from "../clients/producer.ts";
import { Reader } from "../clients/consumer.ts";
import type { Place } from "../clients/simulated_client.ts";
import { configSettings, SettingsClient } from "../clients/settings_client.ts";
import type { Scenario } from "../clusters/simulated_cluster.ts";
import { TopicChurn } from "../clients/topic_churn.ts";
import { checkConsumed } from "./transaction_scenario.ts";
import { DEFAULT_KINDS, type Trouble, Troubles } from "../faults/fault_injector.ts";
import { CHURN_PREFIX } from "../checks/health.ts";

const WRITTEN: Place = { topic: "a", partition: 0 };

/** Transitions of nodes and of the active controller are more frequent than in other scenarios. */
const KINDS: readonly Trouble[] = [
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
function randomConfig(world: World): Record<string, string> {
  const snapshots = {
    "metadata.log.max.record.bytes.between.snapshots": `${world.between(1000, 5000)}`,
    "internal.metadata.log.segment.bytes": `${world.between(2000, 8000)}`,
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
    ...(world.chance(60) ? snapshots : {}),
    ...(world.chance(60) ? checkpoints : {}),
  };
}

export const metadataScenario: Scenario = async (cluster, faults, kinds = KINDS) => {
  const { world, machines } = cluster;
  cluster.start(randomConfig(world), LOADING_MS_MAX);
  const newAdmin = () => new AdminClient(cluster.newClient(world.pick(CLIENT_TIMEOUTS_MS)));
  const producer = new Producer(cluster.newClient(), "p0", WRITTEN);
  const topics = [0, 1].map((i) => new TopicChurn(newAdmin(), `${CHURN_PREFIX}${i}`));
  const settings = new SettingsClient(newAdmin(), "s", configSettings(["a", "b"], NODES));
  let isOver = false;
  const running = [producer, settings, ...topics]
    .map((each) => world.watch(each.run(() => isOver)));
  await new Troubles(cluster, [WRITTEN], kinds).run(faults);
  // The last fault may have restarted a node that is still loading its logs.
  await world.pause(world.between(1, LOADING_MS_MAX));
  isOver = true;
  await cluster.heal();
  await Promise.all(running);
  const consumer = new Reader(cluster.newClient(), WRITTEN, false);
  await checkConsumed(cluster, consumer, producer.acknowledged);
  await cluster.untilIdle();
  cluster.invariants.checkEnd();
  for (const { id, broker } of machines) {
    const { image } = inside(broker!).metadata.loader;
    settings.check(id, image);
    for (const topic of topics) topic.check(broker!, image);
  }
};
