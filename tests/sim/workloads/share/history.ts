/**
 * A share group consumes plain, transactional and compacted topics while faults hit the partition
 * leaders, the group coordinator and the share coordinators.
 */
import { ConfigResourceType } from "../../../../cluster/image/metadata_image.ts";
import {
  DEAD_LETTER_CONSENT,
  DEAD_LETTER_COPY,
  DEAD_LETTER_TOPIC,
} from "../../../../config/dead_letter_configs.ts";
import { SHARE_GROUP_STATE_TOPIC } from "../../../../config/internal_topics.ts";
import { DescribeShareGroupOffsets } from "../../../../protocol/messages/90_describe_share_group_offsets.ts";
import type { TopicPartition } from "../../../../storage/topic_partition.ts";
import { checkRecords } from "../../checks/records.ts";
import { AdminClient } from "../../clients/admin_client.ts";
import { Consumer } from "../../clients/consumer.ts";
import { Copier } from "../../clients/copier.ts";
import { keyedBatchOf, Producer } from "../../clients/producer.ts";
import type { SimulatedCluster } from "../../clusters/simulated_cluster.ts";
import { internalsOf } from "../../core/internals.ts";
import { NODE_IDS } from "../../core/machine.ts";
import { InvariantViolationError, type Simulation } from "../../core/simulation.ts";
import {
  DEFAULT_KINDS,
  FaultInjector,
  type FaultKind,
  REPLICATION_KINDS,
} from "../../faults/fault_injector.ts";
import type { Scenario } from "../scenario.ts";
import { DEAD_LETTERS, type Group, GROUP_ID, LOCK_MS, type Source } from "./group.ts";
import { Ledger, nameOf } from "./ledger.ts";
import { ShareMember } from "./member.ts";
import { type Expected, Outcomes } from "./outcomes.ts";

const PLAIN: TopicPartition = { topic: "a", partition: 0 };
/** Transactions copy the plain partition to this one. */
const TRANSACTIONAL: TopicPartition = { topic: "b", partition: 0 };
const COMPACTED: TopicPartition = { topic: "compacted", partition: 0 };

const STATE_PARTITIONS: readonly TopicPartition[] = [0, 1].map((partition) => (
  { topic: SHARE_GROUP_STATE_TOPIC, partition }
));
const GROUP_COORDINATOR: TopicPartition = { topic: "__consumer_offsets", partition: 0 };

/** These elect leaders by reassignment, so they cannot be mixed with the fault `reassign`. */
const ELECTION_KINDS: readonly FaultKind[] = [
  ...REPLICATION_KINDS,
  "deposeLeader",
  "deposeLeader",
  "deposeLeader",
  "kill",
  "losePower",
  "isolate",
  "hang",
];

/** The time that the group has to finish all records after the producers have stopped. */
const DRAIN_MS_MAX = 20_000;
const LAG_POLL_MS = 50;

const LOADING_MS_MAX = 30;

function brokerConfig(sim: Simulation): Record<string, string> {
  return {
    "group.share.session.timeout.ms": "1000",
    "group.share.min.session.timeout.ms": "1000",
    "group.share.heartbeat.interval.ms": "100",
    "group.share.min.heartbeat.interval.ms": "100",
    "group.share.assignment.interval.ms": "50",
    "group.share.record.lock.duration.ms": `${LOCK_MS}`,
    "group.share.min.record.lock.duration.ms": `${LOCK_MS}`,
    "group.share.partition.max.record.locks": `${sim.pick([100, 2000])}`,
    "share.coordinator.state.topic.num.partitions": `${STATE_PARTITIONS.length}`,
    "share.coordinator.write.timeout.ms": "500",
    "share.coordinator.snapshot.update.records.per.snapshot": `${sim.pick([0, 5, 500])}`,
    "share.coordinator.cold.partition.snapshot.interval.ms": "300",
    "share.coordinator.state.topic.prune.interval.ms": "200",
    "log.cleaner.enable": "true",
    "log.cleaner.backoff.ms": "200",
    "log.cleaner.dedupe.buffer.size": "2097152",
  };
}

/** Creates the topics, and configures the group. */
async function createGroup(cluster: SimulatedCluster): Promise<Group> {
  const { sim, machines } = cluster;
  const admin = new AdminClient(cluster.createClient());
  const create = ({ topic: name }: TopicPartition, configs: Record<string, string>) =>
    admin.createTopic({ name, numPartitions: 1, replicationFactor: NODE_IDS.length, configs });
  const ledger = new Ledger(sim, sim.between(2, 5));
  const hasDeadLetters = sim.chance(60);
  cluster.invariants.compactedTopics.add(COMPACTED.topic);
  await create(COMPACTED, {
    "cleanup.policy": "compact",
    "min.cleanable.dirty.ratio": "0.1",
    "internal.segment.bytes": "1000",
  });
  if (hasDeadLetters) await create(DEAD_LETTERS, { [DEAD_LETTER_CONSENT]: "true" });
  const configs = {
    "share.auto.offset.reset": "earliest",
    "share.isolation.level": "read_committed",
    "share.delivery.count.limit": `${ledger.deliveryCountLimit}`,
    ...sim.chance(40) && { "takhin.share.retry.backoff.ms": `${sim.between(10, 150)}` },
    ...hasDeadLetters && { [DEAD_LETTER_TOPIC]: DEAD_LETTERS.topic, [DEAD_LETTER_COPY]: "true" },
  };
  for (const [name, value] of Object.entries(configs)) {
    await admin.alterConfig(ConfigResourceType.GROUP, GROUP_ID, name, value);
  }
  await cluster.untilIdle();
  const { topicsByName } = internalsOf(machines[0].broker!).metadata.loader.image;
  const sources = [PLAIN, TRANSACTIONAL, COMPACTED].map((each) => (
    { ...each, topicId: topicsByName.get(each.topic)!.id }
  ));
  return { cluster, ledger, sources, initialized: new Set(), hasDeadLetters, isDraining: false };
}

/** Waits until DescribeShareGroupOffsets reports no lag. */
async function untilDrained({ cluster, cluster: { sim }, sources }: Group): Promise<void> {
  const client = cluster.createClient();
  const topics = sources.map(({ topic, partition }) => (
    { topicName: topic, partitions: [partition] }
  ));
  for (const deadlineMs = sim.nowMs + DRAIN_MS_MAX;; await sim.sleep(LAG_POLL_MS)) {
    client.invalidateCoordinators();
    const node = await client.coordinatorOf(0, GROUP_ID);
    const [response] = await client.send(node, DescribeShareGroupOffsets, 1, [
      { groups: [{ groupId: GROUP_ID, topics }] },
    ]);
    const described = response?.groups[0].topics ?? [];
    const drained = described.filter(({ partitions: [{ errorCode, lag }] }) =>
      !errorCode && lag === 0
    );
    if (drained.length === sources.length) return;
    if (sim.nowMs < deadlineMs) continue;
    throw new InvariantViolationError(`the lag did not reach 0: ${JSON.stringify(response)}`);
  }
}

/** Reads the committed records of a partition, and compares them with the acknowledged ones. */
async function readExpected(
  cluster: SimulatedCluster,
  source: Source,
  acknowledged: readonly string[],
): Promise<Expected> {
  const consumer = new Consumer(cluster.createClient(), source, true);
  await consumer.readUntil(await consumer.endOffset());
  const stored = new Map(consumer.records.map(({ offset, value }) => [offset, value]));
  const retained = new Set(stored.keys());
  if (nameOf(source) === nameOf(COMPACTED)) {
    if (retained.size < acknowledged.length) cluster.sim.count("share: topic compacted");
    return { produced: new Map(acknowledged.entries()), retained };
  }
  checkRecords(consumer, acknowledged);
  return { produced: stored, retained };
}

/** Waits for the end of the transactions that their producers have abandoned. */
function untilStable(cluster: SimulatedCluster): Promise<void> {
  const { topic, partition } = TRANSACTIONAL;
  return cluster.until(
    () => "a transaction did not end",
    () =>
      cluster.machines.every(({ broker }) => {
        const replica = broker && internalsOf(broker).replicas.find(topic, partition);
        return replica?.upperOffset("committed") === replica?.log.logEndOffset;
      }),
  );
}

export const shareScenario: Scenario = async (cluster, faults, kinds) => {
  const { sim } = cluster;
  cluster.start(brokerConfig(sim), LOADING_MS_MAX);
  await cluster.untilHealthy();
  const group = await createGroup(cluster);
  const client = () => cluster.createClient({ thinkTimeMsMax: sim.pick([100, 300]) });
  const plain = new Producer(client(), "plain", PLAIN);
  const keyed = new Producer(client(), "keyed", COMPACTED, keyedBatchOf);
  // Both have the same transactional ID, so each aborts the open transaction of the other.
  const copiers = [Infinity, sim.between(1, 5)].map((transactions) =>
    new Copier(client(), client(), PLAIN, TRANSACTIONAL, transactions)
  );
  let isWritten = false;
  let isDrained = false;
  const producing = [plain, keyed].map((each) => sim.watch(each.run(() => group.isDraining)));
  const copying = copiers.map((each) => sim.watch(each.run(() => isWritten)));
  const consuming = Array.from(
    { length: sim.between(2, 4) },
    (_, i) => sim.watch(new ShareMember(group, `member${i}`, i === 0).run(() => isDrained)),
  );
  // Without a warm-up, the faults also hit the initialization of the share-partitions.
  const warmUpCount = sim.chance(85) ? sim.between(20, 100) : 0;
  await cluster.until(
    () => "the group is stalled",
    () => group.ledger.finishedCount >= warmUpCount,
  );
  const moved = [...group.sources, ...STATE_PARTITIONS, GROUP_COORDINATOR];
  const chosen = kinds ?? sim.pick([DEFAULT_KINDS, ELECTION_KINDS]);
  await new FaultInjector(cluster, moved, chosen).run(faults);
  await cluster.heal();
  await sim.sleep(sim.between(0, LOCK_MS / 2));
  group.isDraining = true;
  await Promise.all(producing);
  isWritten = true;
  await Promise.all(copying);
  await untilStable(cluster);
  await untilDrained(group);
  isDrained = true;
  await Promise.all(consuming);
  await cluster.untilIdle();
  cluster.invariants.checkEnd();
  const outcomes = new Outcomes(group, STATE_PARTITIONS);
  for (const source of group.sources) {
    const { acknowledged } = source.topic === COMPACTED.topic ? keyed : plain;
    outcomes.check(source, await readExpected(cluster, source, acknowledged));
  }
};
