/** Restarts, elections and lost replicas of tiered partitions. */
import { startPlan } from "../../../client/admin/reassignment/execute.ts";
import { readPlan } from "../../../client/admin/reassignment/read_plan.ts";
import { assert, assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { ErrorCode, errorName } from "../../../protocol/errors.ts";
import { OffsetForLeaderEpoch } from "../../../protocol/messages/23_offset_for_leader_epoch.ts";
import { AlterReplicaLogDirs } from "../../../protocol/messages/34_alter_replica_log_dirs.ts";
import { DATA_SUFFIX, MANIFEST_NAME } from "../../../storage/remote/layout.ts";
import { batchOf, produceBatch } from "../../support/wire_records.ts";
import { TieredCluster } from "./tiered_cluster.ts";
import { EARLIEST, EARLIEST_LOCAL, LATEST, type TieredTopic } from "./tiered_topic.ts";

const LOST_RECORDS = "log has lost records";

async function endOfEpoch(topic: TieredTopic, leaderEpoch: number): Promise<number[]> {
  const topics = [{ topic: topic.name, partitions: [{ partition: 0, leaderEpoch }] }];
  const response = await topic.request(OffsetForLeaderEpoch, 4, { replicaId: -1, topics });
  const [found] = response.topics[0].partitions;
  assertEquals(errorName(found.errorCode), "NONE");
  return [found.leaderEpoch, found.endOffset];
}

const RESTARTS: Record<string, (cluster: TieredCluster) => Promise<void> | void> = {
  "a graceful shutdown": (cluster) => cluster.stop(1),
  "a power failure": (cluster) => cluster.node(1).crash("power lost"),
  "the loss of the checkpoint files": (cluster) => {
    cluster.node(1).crash("killed");
    const { disk } = cluster.node(1);
    const checkpoints = disk.paths.filter((path) =>
      /^\/data\/(t-0\/)?[^/]+-checkpoint$/.test(path)
    );
    assert(checkpoints.length > 0);
    for (const path of checkpoints) disk.remove(path);
  },
};

// KAFKA-15351 and KAFKA-16146: after a restart, the log started at its first local segment.
for (const [cause, stop] of Object.entries(RESTARTS)) {
  TieredCluster.test(`the log start offset survives ${cause}`, {}, async (cluster) => {
    const topic = await cluster.topic("t", { "flush.messages": "1" });
    await topic.writeAndEvict(21);
    for (const start of [0, 7]) {
      await topic.deleteRecords(start);
      await cluster.until("the start is stored", () => topic.manifest.startOffset === start);
      await stop(cluster);
      await cluster.start(1);
      await cluster.runTasks(2);
      assertEquals(await topic.offsetAt(EARLIEST_LOCAL), 20);
      await topic.assertReadable(start);
      assertEquals((await topic.listOffset(EARLIEST)).leaderEpoch, 0);
    }
  });
}

// KAFKA-15695: a rebuilt follower became the leader and served no remote records. In Kafka 4.3.1,
// it can also lose the producer state and append a duplicate.
TieredCluster.test(
  "a rebuilt follower that becomes the leader serves remote records and detects duplicates",
  { nodes: 3 },
  async (cluster) => {
    const topic = await cluster.topic("t", {}, [1, 2]);
    await topic.write(3);
    const batch = await topic.write(1, { producerId: 7, producerEpoch: 0, baseSequence: 0 });
    await topic.writeAndEvict(18);
    await cluster.wipeReplica(2, topic);
    await cluster.inSync("t", [1, 2]);
    assertEquals(cluster.tiering(2).stats.of("t").buildAuxStateRequests, 1);
    assertEquals(topic.log(2).localStartOffset, 20);
    await cluster.stop(1);
    await topic.assertReadable();
    using client = await cluster.connect(2);
    const { errorCode, baseOffset } = await produceBatch(client, "t", batch);
    assertEquals([errorName(errorCode), baseOffset], ["NONE", 3]);
    assertEquals(await topic.offsetAt(LATEST), 22);
  },
);

// Redpanda 31060: a wrong end offset for an old epoch made consumers read everything again.
TieredCluster.test(
  "OffsetForLeaderEpoch returns the ends of evicted epochs, also on a rebuilt replica",
  { nodes: 3 },
  async (cluster) => {
    const topic = await cluster.topic("t", {}, [1]);
    const ends: number[][] = [];
    for (const node of [2, 3, 1]) {
      await topic.writeAndEvict(7);
      ends.push([cluster.replicaOn(await topic.leader(), "t")!.leaderEpoch, topic.values.length]);
      await topic.reassign([node]);
    }
    await topic.writeAndEvict(7);
    assert(topic.log().localStartOffset > 21);
    for (const end of ends) assertEquals(await endOfEpoch(topic, end[0]), end);
    await cluster.stop(1);
    await cluster.start(1);
    for (const end of ends) assertEquals(await endOfEpoch(topic, end[0]), end);
    await topic.assertReadable();
  },
);

// By design, Kafka hides all remote segments if an empty replica becomes the leader.
TieredCluster.test(
  "a wiped only replica waits for the store, and continues after the uploaded records",
  { nodes: 3 },
  async (cluster) => {
    const topic = await cluster.topic("t", { "unclean.leader.election.enable": "true" }, [1]);
    await topic.writeAndEvict(22);
    cluster.store.isDown = true;
    await cluster.wipeReplica(1, topic);
    await cluster.until("node 1 is elected", () => cluster.leaderOf("t") === 1);
    using client = await cluster.connect(1);
    const { errorCode } = await produceBatch(client, "t", batchOf(["early"]));
    assertEquals(errorName(errorCode), "NOT_LEADER_OR_FOLLOWER");
    assertEquals((await topic.fetch(0, { node: 1 })).error, "NOT_LEADER_OR_FOLLOWER");
    assertEquals((await topic.listOffset(LATEST, 1)).errorCode, ErrorCode.NOT_LEADER_OR_FOLLOWER);
    cluster.store.isDown = false;
    assertEquals(await topic.offsetAt(LATEST), 20);
    await topic.writeAndEvict(6);
    await topic.assertReadable();
    await topic.assertStoreIsClean();
  },
);

// By design, Kafka reuses the offsets of remote segments that an unclean leader lacks.
TieredCluster.test(
  "a stale replica that is elected uncleanly continues after the uploaded records",
  { nodes: 3 },
  async (cluster) => {
    const topic = await cluster.topic("t", { "unclean.leader.election.enable": "true" }, [1, 2]);
    await topic.write(3);
    await cluster.stop(2);
    await topic.writeAndEvict(19);
    cluster.node(1).crash("killed");
    await cluster.start(2);
    assertEquals(await topic.offsetAt(LATEST), 20);
    await topic.writeAndEvict(6);
    await topic.assertReadable();
    await cluster.start(1);
    await cluster.inSync("t", [1, 2]);
    await cluster.stop(2);
    await topic.assertReadable();
    await topic.assertStoreIsClean();
  },
);

// KAFKA-16511: the overlapping segments of two leaders were never deleted.
for (const [object, suffix] of [["data", DATA_SUFFIX], ["manifest", MANIFEST_NAME]]) {
  TieredCluster.test(
    `an old leader's late ${object} PUT changes no record and leaves no object`,
    { nodes: 3 },
    async (cluster) => {
      const topic = await cluster.topic("t");
      await topic.writeAndEvict(6);
      const late = cluster.store.hold(topic.requests("PUT", suffix));
      await topic.write(5);
      await late.reached;
      await cluster.stop(1);
      await topic.writeAndEvict(10);
      await topic.assertStoreIsClean();
      const { entries } = topic;
      late.release();
      await cluster.runTasks(2);
      assertEquals(topic.entries, entries);
      await topic.assertReadable();
      await topic.alter({ "retention.ms": "1" });
      await cluster.until("all objects are deleted", () => topic.objects.length === 0);
    },
  );
}

TieredCluster.test(
  "a follower whose store is not the leader's evicts nothing, and reports why",
  { nodes: 3 },
  async (cluster) => {
    await cluster.stop(2);
    const copy = cluster.node(2).store = cluster.newStore();
    for (const [key, object] of cluster.store.objects) copy.objects.set(key, object);
    await cluster.start(2);
    const topic = await cluster.topic("t", {}, [1, 2]);
    await topic.write(16);
    await cluster.until("the leader has evicted", () => topic.log(1).localStartOffset === 15);
    await cluster.untilProblem(/no manifest for t-0.*same takhin\.remote\.url/, 2);
    assertEquals(topic.log(2).localStartOffset, 0);
  },
);

TieredCluster.test(
  "an isolated leader that is still running cannot change the manifest of its successor",
  { nodes: 3 },
  async (cluster) => {
    const topic = await cluster.topic("t");
    await topic.writeAndEvict(6);
    const late = cluster.store.hold(topic.requests("PUT", DATA_SUFFIX));
    await topic.write(5);
    await late.reached;
    cluster.isolateFromPeers(1);
    const successor = () => [2, 3].find((id) => cluster.replicaOn(id, "t")!.isLeader);
    await cluster.until("another node leads", () => successor() !== undefined);
    await topic.untilUploaded(10);
    const { entries } = topic;
    late.release();
    await cluster.untilProblem(/^tiering t-0: the manifest was written in leader epoch/);
    assertEquals(topic.entries, entries);
    cluster.network.heal();
    await cluster.until("node 1 follows", () => cluster.leaderOf("t") !== 1);
    await cluster.untilNoProblems();
    await topic.assertReadable();
    await topic.alter({ "retention.ms": "1" });
    await cluster.until("all objects are deleted", () => topic.objects.length === 0);
  },
);

TieredCluster.test(
  "DeleteRecords during an outage of the store survives a kill of all nodes",
  { nodes: 3 },
  async (cluster) => {
    const topic = await cluster.topic("t");
    await topic.writeAndEvict(16);
    cluster.store.isDown = true;
    await topic.deleteRecords(7);
    cluster.kill();
    await cluster.start(1, 2, 3);
    assertEquals([1, 2, 3].map((id) => topic.log(id).logStartOffset), [7, 7, 7]);
    cluster.store.isDown = false;
    await cluster.inSync("t", [1, 2, 3]);
    await topic.assertReadable(7);
  },
);

TieredCluster.test(
  "a follower that is wiped during an outage rejoins the ISR after it, with the leader's log start",
  { nodes: 3 },
  async (cluster) => {
    const topic = await cluster.topic("t", {}, [1, 2]);
    await topic.writeAndEvict(16);
    cluster.store.isDown = true;
    await topic.deleteRecords(7);
    assertEquals(topic.log(2).logStartOffset, 7);
    await cluster.wipeReplica(2, topic);
    await cluster.untilProblem(/^reading t-0/, 2);
    await topic.write(5);
    await cluster.inSync("t", [1]);
    cluster.store.isDown = false;
    await cluster.inSync("t", [1, 2]);
    await cluster.untilNoProblems(2);
    await cluster.stop(1);
    await topic.assertReadable(7);
  },
);

TieredCluster.test(
  "a single node whose partition directory is lost continues after the uploaded records",
  {},
  async (cluster) => {
    const topic = await cluster.topic("t");
    await topic.writeAndEvict(12);
    await cluster.wipeReplica(1, topic);
    assertEquals(await topic.offsetAt(LATEST), 10);
    await topic.writeAndEvict(6);
    await topic.assertReadable();
  },
);

TieredCluster.test(
  "a single node whose checkpoint lists records that the store lacks reports them as lost",
  {},
  async (cluster) => {
    const topic = await cluster.topic("t");
    await topic.writeAndEvict(12);
    await cluster.stop(1);
    cluster.node(1).disk.remove("/data/t-0");
    cluster.node(1).isExpectedError = (line) =>
      line.startsWith(LOST_RECORDS) || line.includes('"offsets 10 to 11"');
    await cluster.start(1);
    await cluster.until("the loss is logged", () => cluster.sim.eventLog.includes("intact copy"));
    assertEquals(await topic.offsetAt(LATEST), 12);
    assertEquals(await topic.read(0, 10), topic.values.slice(0, 10));
  },
);

for (const [wait, isDown] of [["a heartbeat after a crash", false], ["the store", true]] as const) {
  TieredCluster.test(
    `a single node logs a lost partition directory while it waits for ${wait}`,
    {},
    async (cluster) => {
      const topic = await cluster.topic("t");
      await topic.writeAndEvict(12);
      // The shutdown checkpoints the high watermark.
      await cluster.stop(1);
      await cluster.start(1);
      const node = cluster.node(1);
      node.crash("killed");
      node.disk.remove("/data/t-0");
      cluster.store.isDown = isDown;
      const errors: string[] = [];
      node.logListeners.push((level, line) => void (level === "error" && errors.push(line)));
      node.isExpectedError = () => true;
      await cluster.start(1);
      await cluster.until("the leader is held", () => cluster.replicaOn(1, "t")?.isHeld === true);
      const reports = errors.filter((line) => line.startsWith(LOST_RECORDS));
      assertEquals(reports.length, 1);
      assertStringIncludes(reports[0], '"log":"t-0","endOffset":0,"expectedEndOffset":12');
      cluster.store.isDown = false;
      await cluster.until("the loss is logged", () => errors.join().includes("offsets 10 to 11"));
      assertEquals(await topic.read(0, 10), topic.values.slice(0, 10));
    },
  );
}

TieredCluster.test(
  "a log that moves to another directory keeps its remote records and continues to upload",
  { config: { "metadata.log.dir": "/metadata", "log.dirs": "/a,/b" } },
  async (cluster) => {
    const topic = await cluster.topic("t");
    await topic.writeAndEvict(12);
    await topic.deleteRecords(3);
    const path = topic.log().directory.startsWith("/a/") ? "/b" : "/a";
    const dirs = [{ path, topics: [{ name: "t", partitions: [0] }] }];
    await cluster.request(AlterReplicaLogDirs, 2, { dirs });
    await cluster.until("the log has moved", () => topic.log().directory === `${path}/t-0`);
    await topic.assertReadable(3);
    await topic.writeAndEvict(9);
    cluster.node(1).crash("killed");
    await cluster.start(1);
    await topic.assertStoreIsClean();
    await topic.assertReadable(3);
  },
);

TieredCluster.test(
  "a throttled drain copies only local segments, and the new leader serves remote records",
  { nodes: 3 },
  async (cluster) => {
    const topic = await cluster.topic("t", {}, [1]);
    await topic.writeAndEvict(23);
    using client = cluster.client();
    const plan = await readPlan(client, { kind: "drain", broker: 1 });
    const { bytesToCopy, leaderAfter } = plan.changes.find((each) => each.topic === "t")!;
    assertEquals(bytesToCopy, topic.log(1).size);
    assert(await startPlan(client, plan, 1_000));
    await cluster.until("broker 1 is drained", () => cluster.replicaOn(1, "t") === undefined);
    assertEquals([await topic.leader(), topic.log(leaderAfter).localStartOffset], [
      leaderAfter,
      20,
    ]);
    await topic.assertReadable();
  },
);
