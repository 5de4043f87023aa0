/** An append to an idle log is written once the log's last page has been loaded (ADR 2). */
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { errorName } from "../../../protocol/errors.ts";
import { DeleteTopics } from "../../../protocol/messages/20_delete_topics.ts";
import { AlterReplicaLogDirs } from "../../../protocol/messages/34_alter_replica_log_dirs.ts";
import { DEFAULT_TIMEOUTS, ScriptedCluster } from "../../sim/clusters/scripted_cluster.ts";
import { batchOf, produceBatch } from "../../support/wire_records.ts";

const CONFIG = {
  ...DEFAULT_TIMEOUTS,
  "metadata.log.dir": "/metadata",
  "log.dirs": "/a,/b",
  "min.insync.replicas": "1",
  // The stalled follower must stay in the ISR, so that the high watermark shows what it acknowledges.
  "takhin.slow.broker.demotion.enable": "false",
};

/** Evicts the topics from a node's page cache. Their reads hang until the result is called. */
async function stallIdleLogs(cluster: ScriptedCluster, id: number, prefix: string) {
  await cluster.sim.sleep(2000);
  const { disk } = cluster.node(id);
  const { promise, resolve } = Promise.withResolvers<void>();
  disk.evict(`/${prefix}`);
  disk.readDelay = (path) => path.includes(`/${prefix}`) ? promise : null;
  return resolve;
}

async function produce(cluster: ScriptedCluster, topic: string, value: string, acks = -1) {
  using client = await cluster.connect(cluster.leaderOf(topic)!);
  const response = await produceBatch(client, topic, batchOf([value]), { acks, timeoutMs: 3000 });
  return errorName(response.errorCode);
}

Deno.test("postponed write: a follower keeps replicating its other partitions", () =>
  ScriptedCluster.run(CONFIG, async (cluster) => {
    for (const topic of ["cold", "warm"]) {
      await cluster.createTopic(topic, [1, 2]);
      await cluster.produce(topic, ["a"]);
    }
    const resume = await stallIdleLogs(cluster, 2, "cold");
    assertEquals(await produce(cluster, "cold", "b"), "REQUEST_TIMED_OUT");
    assertEquals(await produce(cluster, "warm", "b"), "NONE");
    assertEquals(cluster.replicaOn(1, "cold")!.log.highWatermark, 1);
    resume();
    assertEquals(await produce(cluster, "cold", "c"), "NONE");
    assertEquals(cluster.valuesOn(2, "cold"), ["a", "b", "c"]);
  }));

Deno.test("postponed write: a follower does not acknowledge it to a new leader", () =>
  ScriptedCluster.run(CONFIG, async (cluster) => {
    await cluster.createTopic("cold", [1, 2, 3]);
    await cluster.produce("cold", ["a"]);
    const resume = await stallIdleLogs(cluster, 3, "cold");
    assertEquals(await produce(cluster, "cold", "b"), "REQUEST_TIMED_OUT");
    await cluster.stop(1);
    await cluster.until("node 2 leads", () => cluster.leaderOf("cold") === 2);
    await cluster.sim.sleep(2000);
    const { log } = cluster.replicaOn(2, "cold")!;
    assert(cluster.replicaOn(3, "cold")!.log.unwrittenBytes > 0);
    assertEquals(log.highWatermark, 1);
    resume();
    await cluster.until("b is committed", () => log.highWatermark === 2);
  }));

Deno.test("flush.messages=1: a follower acknowledges to a new leader only what it has fsynced", () =>
  ScriptedCluster.run(CONFIG, async (cluster) => {
    await cluster.createTopic("synced", [1, 2, 3], { "flush.messages": "1" });
    await cluster.produce("synced", ["a"]);
    const { promise, resolve } = Promise.withResolvers<void>();
    cluster.node(3).disk.syncDelay = (path) => path.includes("/synced") ? promise : null;
    assertEquals(await produce(cluster, "synced", "b"), "REQUEST_TIMED_OUT");
    await cluster.stop(1);
    await cluster.until("node 2 leads", () => cluster.leaderOf("synced") === 2);
    await cluster.sim.sleep(2000);
    const { log } = cluster.replicaOn(2, "synced")!;
    const follower = cluster.replicaOn(3, "synced")!.log;
    assertEquals([follower.logEndOffset, follower.durableOffset], [2, 1]);
    assertEquals(log.highWatermark, 1);
    resolve();
    await cluster.until("b is committed", () => log.highWatermark === 2);
  }));

Deno.test("flush.messages=1: a follower keeps replicating after a topic is deleted during its fsync", () =>
  ScriptedCluster.run(CONFIG, async (cluster) => {
    await cluster.createTopic("synced", [1, 2], { "flush.messages": "1" });
    await cluster.createTopic("other", [1, 2], { "min.insync.replicas": "2" });
    await cluster.produce("synced", ["a"], 1);
    await cluster.until(
      "a is committed",
      () => cluster.replicaOn(1, "synced")!.log.highWatermark === 1,
    );
    const { promise, resolve } = Promise.withResolvers<void>();
    cluster.node(2).disk.syncDelay = (path) => path.includes("/synced") ? promise : null;
    assertEquals(await produce(cluster, "synced", "b", 1), "NONE");
    await cluster.until("b is fetched", () => cluster.replicaOn(2, "synced")!.log.logEndOffset > 1);
    await cluster.request(DeleteTopics, 5, { topicNames: ["synced"], timeoutMs: 3000 });
    await cluster.until("it is deleted", () => cluster.replicaOn(2, "synced") === undefined);
    resolve();
    for (const value of ["a", "b"]) assertEquals(await produce(cluster, "other", value), "NONE");
  }));

Deno.test("postponed write: it is acknowledged if its log moves to another directory", () =>
  ScriptedCluster.run(CONFIG, async (cluster) => {
    await cluster.createTopic("cold", [1]);
    await cluster.produce("cold", ["a"]);
    const { log } = cluster.replicaOn(1, "cold")!;
    const resume = await stallIdleLogs(cluster, 1, `${log.directory.slice(1)}/`);
    const produced = produce(cluster, "cold", "b");
    await cluster.until("b is appended", () => log.unwrittenBytes > 0);
    const path = log.directory.startsWith("/a") ? "/b" : "/a";
    const dirs = [{ path, topics: [{ name: "cold", partitions: [0] }] }];
    await cluster.request(AlterReplicaLogDirs, 2, { dirs });
    assertEquals(await produced, "NONE");
    resume();
  }));
