/** Histories in which one node's clock or files are wrong, and no replica may lose a record because of it. */
import { readPartitions } from "../../../../client/admin/reassignment/layout.ts";
import { planUncleanElections, runUncleanElections } from "../../../../client/admin/elections.ts";
import { assertEquals } from "../../../../lib/testing/assert.ts";
import type { MemoryFiles } from "../../../../lib/testing/memory_files.ts";
import { OffsetCommit } from "../../../../protocol/messages/08_offset_commit.ts";
import { OffsetFetch } from "../../../../protocol/messages/09_offset_fetch.ts";
import { FindCoordinator } from "../../../../protocol/messages/10_find_coordinator.ts";
import { IncrementalAlterConfigs } from "../../../../protocol/messages/44_incremental_alter_configs.ts";
import { ConfigResourceType } from "../../../../cluster/image/metadata_image.ts";
import { CLEAN_SHUTDOWN, LOG_START_CHECKPOINT } from "../../../../storage/text_formats.ts";
import { ScriptedCluster } from "../../clusters/scripted_cluster.ts";
import { NODE_IDS } from "../../core/machine.ts";
import { InvariantViolationError } from "../../core/simulation.ts";
import { PARTITION_PATH, RetainedTopic, SETTLE_MS, TOPIC } from "./topic.ts";

const DAY_MS = 86_400_000;
const OFFSETS_TOPIC = "__consumer_offsets";

/** Long enough for the brokers to exchange their times. */
const TIME_EXCHANGE_MS = 1200;

/** Long enough for several scans after a change of retention. */
const RETENTION_SCANS_MS = 4000;

const CONFIG = {
  "log.initial.task.delay.ms": "0",
  "log.retention.check.interval.ms": "100",
  "offsets.retention.check.interval.ms": "100",
  "replica.high.watermark.checkpoint.interval.ms": "100",
};

const filesIn = (disk: MemoryFiles, path: string): string[] =>
  disk.list(path).filter(({ isDirectory }) => !isDirectory).map(({ name }) => `${path}/${name}`);

const checkpointsOf = (disk: MemoryFiles): string[] =>
  filesIn(disk, "/data").filter((path) => path.includes("-checkpoint"));

async function stopOrKill(cluster: ScriptedCluster, id: number): Promise<void> {
  if (cluster.sim.chance(50)) await cluster.stop(id);
  else cluster.node(id).crash("killed");
}

/** Makes a node the coordinator, and returns the offset that it reports after an optional commit. */
async function groupOffset(
  cluster: ScriptedCluster,
  id: number,
  committedOffset?: number,
): Promise<number> {
  await cluster.request(FindCoordinator, 3, { key: "g" });
  await cluster.inSync(OFFSETS_TOPIC);
  await cluster.elect(OFFSETS_TOPIC, [id, ...NODE_IDS.filter((each) => each !== id)]);
  await cluster.sim.sleep(SETTLE_MS);
  using client = await cluster.connect(id);
  if (committedOffset !== undefined) {
    await client.request(OffsetCommit, 8, {
      groupId: "g",
      topics: [{ name: TOPIC, partitions: [{ committedOffset }] }],
    });
  }
  const { topics } = await client.request(OffsetFetch, 7, {
    groupId: "g",
    topics: [{ name: TOPIC, partitionIndexes: [0] }],
  });
  return topics[0].partitions[0].committedOffset;
}

async function wrongClock(cluster: ScriptedCluster): Promise<void> {
  const { sim } = cluster;
  const topic = await RetainedTopic.create(cluster, { "message.timestamp.type": "LogAppendTime" });
  const id = sim.pick(NODE_IDS);
  if (sim.chance(50)) await stopOrKill(cluster, id);
  cluster.node(id).clockErrorMs = sim.pick([8, 400, -8]) * DAY_MS;
  await cluster.start(id);
  await sim.sleep(TIME_EXCHANGE_MS);
  await groupOffset(cluster, sim.pick(NODE_IDS), 2);
  await groupOffset(cluster, id);
  await topic.verify(id);
  cluster.node(id).clockErrorMs = 0;
  const offset = await groupOffset(cluster, id);
  if (offset !== 2) {
    throw new InvariantViolationError(`offset 2 was committed, but the group has ${offset}`);
  }
  await topic.verify(sim.pick(NODE_IDS));
}

/** All nodes were paused, or their time server is wrong. Only records that have outlived their retention expire. */
async function commonStep(cluster: ScriptedCluster): Promise<void> {
  const { sim } = cluster;
  const topic = await RetainedTopic.create(cluster, { "message.timestamp.type": "LogAppendTime" });
  for (const id of NODE_IDS) cluster.node(id).clockErrorMs = 8 * DAY_MS;
  await topic.verify(sim.pick(NODE_IDS));
  const setRetention = async (ms: number) => {
    const configs = [{ name: "retention.ms", value: `${ms}`, configOperation: 0 }];
    await cluster.request(IncrementalAlterConfigs, 1, {
      resources: [{ resourceType: ConfigResourceType.TOPIC, resourceName: TOPIC, configs }],
    });
  };
  await setRetention(DAY_MS);
  await sim.sleep(RETENTION_SCANS_MS);
  await topic.verify(sim.pick(NODE_IDS));
  await setRetention(1000);
  await cluster.until(
    "the topic is empty",
    () => NODE_IDS.every((id) => cluster.valuesOn(id, TOPIC).length === 0),
  );
}

/** The checkpoint has no checksum, as after an upgrade. */
async function lateStart(cluster: ScriptedCluster): Promise<void> {
  const { sim } = cluster;
  const topic = await RetainedTopic.create(cluster);
  const id = sim.pick(NODE_IDS);
  await stopOrKill(cluster, id);
  for (const path of checkpointsOf(cluster.node(id).disk)) cluster.node(id).disk.remove(path);
  const startOffset = sim.between(1, 2 * topic.values.length);
  cluster.node(id).disk.putText(
    `/data/${LOG_START_CHECKPOINT}`,
    `0\n1\n${TOPIC} 0 ${startOffset}\n`,
  );
  await cluster.start(id);
  await topic.verify(id);
}

/** All nodes stop, so the damaged one may lead before it has followed. */
async function damagedCheckpoint(cluster: ScriptedCluster): Promise<void> {
  const { sim } = cluster;
  const topic = await RetainedTopic.create(cluster);
  const [id] = topic.replicas;
  const older = cluster.node(id).disk.copy();
  await topic.write();
  for (const each of topic.replicas.toReversed()) await stopOrKill(cluster, each);
  const { disk } = cluster.node(id);
  for (
    const path of [...checkpointsOf(older), `/data/${CLEAN_SHUTDOWN}`].filter((each) =>
      disk.exists(each)
    )
  ) {
    const bytes = disk.readFile(path);
    const at = sim.between(0, bytes.length - 1);
    sim.pick([
      () => disk.put(path, bytes.with(at, bytes[at] ^ (1 << sim.between(0, 7)))),
      () => disk.put(path, bytes.slice(0, at)),
      () => disk.put(path, new Uint8Array(bytes.length)),
      () => older.exists(path) && disk.put(path, older.readFile(path)),
      () => disk.remove(path),
      () => disk.addBadSector(path),
    ])();
  }
  await cluster.start(...NODE_IDS);
  await topic.verify(id);
}

/** The last leader's log and checkpoints are consistent, so only the other replicas can notice the loss. */
async function olderCopy(cluster: ScriptedCluster): Promise<void> {
  const { sim } = cluster;
  const topic = await RetainedTopic.create(cluster, {
    "min.insync.replicas": sim.pick(["1", "2"]),
  });
  const [id, ...others] = topic.replicas;
  await cluster.stop(id);
  const older = cluster.node(id).disk.copy();
  await cluster.start(id);
  await topic.verify(id);
  await cluster.stop(...others, id);
  const { disk } = cluster.node(id);
  for (const path of [...filesIn(disk, PARTITION_PATH), ...checkpointsOf(disk)]) disk.remove(path);
  for (const path of [...filesIn(older, PARTITION_PATH), ...checkpointsOf(older)]) {
    disk.put(path, older.readFile(path));
  }
  await cluster.start(id, sim.pick(others));
  await sim.sleep(sim.between(0, SETTLE_MS));
  await cluster.start(...NODE_IDS);
  await topic.verify(id);
}

async function electUncleanly(cluster: ScriptedCluster, via: number): Promise<void> {
  await cluster.until("the leader is fenced", () => cluster.replicaOn(via, TOPIC)?.leaderId === -1);
  const client = cluster.client();
  try {
    const elections = await planUncleanElections(client, await readPartitions(client));
    await runUncleanElections(client, elections);
    assertEquals(elections.map(({ error }) => error), [undefined]);
  } finally {
    client.close();
  }
}

/** One node never returns with its disk, and one of the other two has lost its tail. */
async function uncleanElection(cluster: ScriptedCluster): Promise<void> {
  const { sim } = cluster;
  const isAutomatic = sim.chance(50);
  const topic = await RetainedTopic.create(cluster, {
    "unclean.leader.election.enable": `${isAutomatic}`,
  });
  const [dead, shortened, complete] = sim.shuffled(NODE_IDS);
  if (isAutomatic && sim.chance(50)) cluster.node(dead).crash("killed");
  else cluster.isolateFromPeers(dead);
  for (const id of [shortened, complete]) cluster.node(id).crash("killed");
  const { disk } = cluster.node(shortened);
  const path = filesIn(disk, PARTITION_PATH).find((each) => each.endsWith(".log"))!;
  disk.put(path, disk.readFile(path).slice(0, sim.between(0, disk.status(path)!.size - 1)));
  await cluster.start(shortened, complete);
  cluster.node(dead).crash("killed");
  if (!isAutomatic) await electUncleanly(cluster, complete);
  await cluster.inSync(TOPIC, [shortened, complete]);
  cluster.network.heal();
  cluster.node(dead).wipe();
  await cluster.start(dead);
  await topic.verify(shortened);
}

export const DELETION_FAULTS = {
  wrongClock,
  commonStep,
  lateStart,
  damagedCheckpoint,
  olderCopy,
  uncleanElection,
};
export type DeletionFault = keyof typeof DELETION_FAULTS;

export async function simulateDeletion(fault: DeletionFault, seed: number): Promise<void> {
  try {
    await ScriptedCluster.run(CONFIG, DELETION_FAULTS[fault], seed);
  } catch (error) {
    const { message, cause } = error as Error;
    const Failure = cause instanceof InvariantViolationError ? InvariantViolationError : Error;
    throw new Failure(`DELETION_SEED=${seed}: ${message}`, { cause });
  }
}
