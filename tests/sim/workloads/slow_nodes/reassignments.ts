/** Histories in which replicas move to a spare broker. */
import { ConfigResourceType } from "../../../../cluster/image/metadata_image.ts";
import { REASSIGNMENT_RATE } from "../../../../config/reassignment_keys.ts";
import { AlterPartitionReassignments } from "../../../../protocol/messages/45_alter_partition_reassignments.ts";
import type { AdminClient } from "../../clients/admin_client.ts";
import type { Simulation } from "../../core/simulation.ts";
import { boundLeaderMoves, forbidFencing, slowBrokerReports } from "./checks.ts";
import { ADMIN_TIMEOUT_MS, type ClusterFactory, type WatchedCluster } from "./cluster.ts";
import { replicasOf } from "./layout.ts";
import { Load, type ProducerSpec } from "./load.ts";
import { faultDuration } from "./one_slow_node.ts";
import { SlowNodeHistory } from "./slow_node_history.ts";

/** The load runs for `BACKLOG_MS` first, so a new replica of a busy partition needs several fetches. */
const DRAIN_CONFIG = { "replica.fetch.max.bytes": "20000" };
const BACKLOG_MS = 5000;

/** This is below the load, so a throttled drain lasts until the throttle is removed. */
const THROTTLE_BYTES_PER_SECOND = 5000;

/** The second of the fault and the drain starts within this time of the first. */
const OFFSET_MS_MAX = 5000;

const COMPLETION_MS_MAX = 90_000;

/** The new broker's link carries the load with ease, but needs `COPY_MS` for the idle topic. */
const LINK_BYTES_PER_SECOND = 200_000;
const COPY_MS = 25_000;
const BULK_RECORD_BYTES = 16_000;
const FETCH_BYTES_MAX = [50_000, 200_000, 500_000];

/** A write that takes this long may have waited for the new broker. */
const WAITED_MS_MIN = 500;

/** A broker may stay named for this long after such a write: its first probation, and the age of a report. */
const NAMED_MS_MAX = 15_000;
const CHECK_INTERVAL_MS = 500;

/** Starts to move every replica of a broker to the spare one. */
async function drain({ layout }: WatchedCluster, admin: AdminClient, id: number): Promise<void> {
  const topics = layout.topics.map((topic) => ({
    name: topic.name,
    partitions: Array.from({ length: topic.partitionCount }, (_, partitionIndex) => ({
      partitionIndex,
      replicas: replicasOf(layout, topic, partitionIndex).map((each) =>
        each === id ? layout.spareId! : each
      ),
    })),
  }));
  await admin.request(
    AlterPartitionReassignments,
    1,
    { topics, timeoutMs: ADMIN_TIMEOUT_MS },
    ({ errorCode, responses }) =>
      errorCode ||
      (responses.flatMap(({ partitions }) => partitions).find((each) => each.errorCode)
        ?.errorCode ?? 0),
  );
}

function untilDrained(cluster: WatchedCluster, id: number): Promise<void> {
  const problems = () =>
    [...cluster.watcher.image.topicsByName.values()].flatMap(({ name, partitions }) =>
      partitions.flatMap(({ replicas, isr }, index) =>
        replicas.includes(id)
          ? [`${name}-${index} has replicas [${replicas}] and ISR [${isr}]`]
          : []
      )
    );
  return cluster.until(`broker ${id} is drained`, problems, COMPLETION_MS_MAX);
}

/** The operator drains a broker, with or without a throttle, before or after it becomes slow. */
export async function slowNodeDrained(
  sim: Simulation,
  createCluster: ClusterFactory,
): Promise<void> {
  const history = await SlowNodeHistory.start(sim, createCluster, {
    // A planned leader change may lose acks=1 records, as in Kafka.
    layout: { hasSpareBroker: true, hasAcksOneTopic: false },
    config: DRAIN_CONFIG,
  });
  const { cluster, cluster: { layout }, fault: { machine } } = history;
  const id = machine.roles === "controller" ? sim.pick(layout.brokerIds) : machine.id;
  const admin = cluster.createAdmin([layout.spareId!]);
  const setThrottle = (rate: string | null) =>
    admin.alterConfig(ConfigResourceType.BROKER, "", REASSIGNMENT_RATE, rate);
  await sim.sleep(BACKLOG_MS);
  const isThrottled = sim.chance(70);
  const startDrain = async () => {
    if (isThrottled) await setThrottle(`${THROTTLE_BYTES_PER_SECOND}`);
    await drain(cluster, admin, id);
  };
  const offset = () => sim.sleep(sim.between(0, OFFSET_MS_MAX));
  if (sim.chance(50)) {
    await history.inject(offset().then(startDrain).then(() => faultDuration(sim)));
  } else {
    await startDrain();
    if (isThrottled) await offset();
    await history.inject(faultDuration(sim));
  }
  if (isThrottled) await setThrottle(null);
  await untilDrained(cluster, id);
  await history.finish();
}

/** Writes as much to the idle topic as the new broker copies in `COPY_MS`. */
async function fillIdleTopic(cluster: WatchedCluster): Promise<void> {
  const { partitionCount, replicationFactor } = cluster.topic("idle");
  const specs = Array.from({ length: partitionCount }, (_, partition): ProducerSpec => ({
    topicPartition: { topic: "idle", partition },
    // These producers are not idempotent, so their IDs can be used again.
    acks: "1",
    recordBytes: BULK_RECORD_BYTES,
    intervalMs: 0,
  }));
  const records = LINK_BYTES_PER_SECOND * COPY_MS / 1000 / BULK_RECORD_BYTES / replicationFactor;
  const load = new Load(cluster, specs);
  const problems = () =>
    load.producers.some((each) => each.acknowledgments.length < records) ? ["timed out"] : [];
  await cluster.until("the idle topic is filled", problems);
  await load.stop();
  await cluster.checkReplicas();
}

/** A broker may be named as slow only if a write has recently waited. */
function forbidNamingWithoutWaits(cluster: WatchedCluster, { producers }: Load): void {
  const { sim } = cluster;
  cluster.every(CHECK_INTERVAL_MS, () => {
    const report = slowBrokerReports(cluster).at(0);
    if (report === undefined) return;
    const hasWaited = producers.some(({ waitedMs, acknowledgments }) =>
      waitedMs >= WAITED_MS_MIN ||
      acknowledgments.some(({ createdMs, latencyMs }) =>
        latencyMs >= WAITED_MS_MIN && createdMs + latencyMs >= sim.nowMs - NAMED_MS_MAX
      )
    );
    if (hasWaited) return;
    sim.fail(
      `expected no slow broker, because no write has waited for ${NAMED_MS_MAX} ms, ` +
        `but node ${report.nodeId} reports: ${report.text}`,
    );
  });
}

/** An unthrottled reassignment saturates the inbound link of a healthy new broker. */
export async function newBrokerSaturated(
  sim: Simulation,
  createCluster: ClusterFactory,
): Promise<void> {
  const cluster = createCluster({ hasSpareBroker: true, hasAcksOneTopic: false }, {
    "replica.fetch.max.bytes": `${sim.pick(FETCH_BYTES_MAX)}`,
  });
  const { layout } = cluster;
  await cluster.start();
  await fillIdleTopic(cluster);
  const load = await Load.start(cluster);
  forbidFencing(cluster);
  boundLeaderMoves(cluster, () => 1);
  forbidNamingWithoutWaits(cluster, load);
  cluster.network.quality.limitBandwidth(layout.spareId!, "inbound", LINK_BYTES_PER_SECOND);
  const id = sim.pick(layout.brokerIds);
  await drain(cluster, cluster.createAdmin(), id);
  await untilDrained(cluster, id);
  await load.stop();
  await cluster.untilIsrsAreFull(COMPLETION_MS_MAX);
  await load.verify();
}
