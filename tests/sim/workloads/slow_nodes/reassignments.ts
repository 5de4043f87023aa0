/** Histories in which replicas move to a spare broker. */
import { ConfigResourceType } from "../../../../cluster/image/metadata_image.ts";
import { REASSIGNMENT_RATE } from "../../../../config/reassignment_keys.ts";
import { ErrorCode } from "../../../../protocol/errors.ts";
import { AlterPartitionReassignments } from "../../../../protocol/messages/45_alter_partition_reassignments.ts";
import type { AdminClient } from "../../clients/admin_client.ts";
import type { Simulation } from "../../core/simulation.ts";
import {
  boundLeaderMoves,
  forbidFencing,
  SLOW_BROKER_DETECTED,
  slowBrokerReports,
} from "./checks.ts";
import { ADMIN_TIMEOUT_MS, type ClusterFactory, type WatchedCluster } from "./cluster.ts";
import { type Layout, replicasOf } from "./layout.ts";
import { Load, type ProducerSpec } from "./load.ts";
import { faultDuration } from "./one_slow_node.ts";
import { probationMs, SlowNodeHistory } from "./slow_node_history.ts";

/** The load runs for `BACKLOG_MS` first, so a new replica of a busy partition needs several fetches. */
const DRAIN_CONFIG = { "replica.fetch.max.bytes": "20000" };
const BACKLOG_MS = 5000;

/** This is below the load, so a throttled drain lasts until the throttle is removed. */
const THROTTLE_BYTES_PER_SECOND = 5000;

/** The second of the fault and the drain starts within this time of the first. */
const OFFSET_MS_MAX = 5000;

const COMPLETION_MS_MAX = 90_000;

/** The new broker's link carries the load with ease, but needs `COPY_MS` for two idle partitions. */
const LINK_BYTES_PER_SECOND = 200_000;
const COPY_MS = 20_000;
const COPIED_PARTITIONS = 2;
const BULK_RECORD_BYTES = 16_000;
const FETCH_BYTES_MAX = [50_000, 100_000, 200_000];

/** A write that takes this long may have waited for the new broker. */
const WAITED_MS_MIN = 500;

/** After such a write, a broker may stay named for its probation and for this age of a report. */
const REPORT_AGE_MS_MAX = 5000;
const CHECK_INTERVAL_MS = 500;

interface Move {
  readonly topic: string;
  readonly partitionIndex: number;
  readonly replicas: number[];
}

/** Returns the moves that replace a broker with the spare one. */
function planDrain(layout: Layout, id: number): Move[] {
  return layout.topics.flatMap((topic) =>
    Array.from({ length: topic.partitionCount }, (_, partitionIndex) => ({
      topic: topic.name,
      partitionIndex,
      replicas: replicasOf(layout, topic, partitionIndex).map((each) =>
        each === id ? layout.spareId! : each
      ),
    }))
  ).filter(({ replicas }) => replicas.includes(layout.spareId!));
}

async function startMoves(admin: AdminClient, moves: readonly Move[]): Promise<void> {
  const byTopic = Map.groupBy(moves, ({ topic }) => topic);
  const topics = Array.from(byTopic, ([name, partitions]) => ({ name, partitions }));
  await admin.request(
    AlterPartitionReassignments,
    1,
    { topics, timeoutMs: ADMIN_TIMEOUT_MS },
    (response) => {
      const results = [response, ...response.responses.flatMap(({ partitions }) => partitions)];
      return results.find(({ errorCode }) => errorCode !== ErrorCode.NONE)?.errorCode ??
        ErrorCode.NONE;
    },
  );
}

function untilMoved(cluster: WatchedCluster, moves: readonly Move[]): Promise<void> {
  const problems = () =>
    moves.flatMap(({ topic, partitionIndex, replicas: target }) => {
      const { replicas, isr } =
        cluster.watcher.image.topicsByName.get(topic)!.partitions[partitionIndex];
      if (`${replicas}` === `${target}`) return [];
      return [`${topic}-${partitionIndex} has replicas [${replicas}] and ISR [${isr}]`];
    });
  return cluster.until("the reassignments complete", problems, COMPLETION_MS_MAX);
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
  const moves = planDrain(layout, id);
  const admin = cluster.createAdmin([layout.spareId!]);
  const setThrottle = (rate: string | null) =>
    admin.alterConfig(ConfigResourceType.BROKER, "", REASSIGNMENT_RATE, rate);
  await sim.sleep(BACKLOG_MS);
  const isThrottled = sim.chance(70);
  const startDrain = async () => {
    if (isThrottled) await setThrottle(`${THROTTLE_BYTES_PER_SECOND}`);
    await startMoves(admin, moves);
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
  await untilMoved(cluster, moves);
  await history.finish();
}

/** Writes as much to the idle topic as the new broker copies in `COPY_MS`. */
async function fillIdleTopic(cluster: WatchedCluster): Promise<void> {
  const { partitionCount } = cluster.topic("idle");
  const specs = Array.from({ length: partitionCount }, (_, partition): ProducerSpec => ({
    topicPartition: { topic: "idle", partition },
    // These producers are not idempotent, so their IDs can be used again.
    acks: "1",
    recordBytes: BULK_RECORD_BYTES,
    intervalMs: 0,
  }));
  const records = LINK_BYTES_PER_SECOND * COPY_MS / 1000 / BULK_RECORD_BYTES / COPIED_PARTITIONS;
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
  let detections = 0;
  cluster.onLogLine(SLOW_BROKER_DETECTED, () => detections++);
  cluster.every(CHECK_INTERVAL_MS, () => {
    const report = slowBrokerReports(cluster).at(0);
    if (report === undefined) return;
    const namedMsMax = probationMs(detections) + REPORT_AGE_MS_MAX;
    const hasWaited = producers.some(({ waitedMs, acknowledgments }) =>
      waitedMs >= WAITED_MS_MIN ||
      acknowledgments.some(({ createdMs, latencyMs }) =>
        latencyMs >= WAITED_MS_MIN && createdMs + latencyMs >= sim.nowMs - namedMsMax
      )
    );
    if (hasWaited) return;
    sim.fail(
      `expected no slow broker, because no write has waited for ${namedMsMax} ms, ` +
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
  // Writes must wait for a leader, and for a follower that its ISR needs, so the new broker becomes neither.
  const moves = planDrain(layout, sim.pick(layout.brokerIds))
    .filter(({ topic, replicas }) => topic !== "varied" && replicas[0] !== layout.spareId);
  await startMoves(cluster.createAdmin(), moves);
  await untilMoved(cluster, moves);
  await load.stop();
  await cluster.untilIsrsAreFull(COMPLETION_MS_MAX);
  await load.verify();
}
