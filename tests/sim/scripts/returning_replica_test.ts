/** A replica of a compacted topic returns after its leader has compacted (ADR 62). */
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { countFullCopies } from "../../../server/monitoring/repair_health.ts";
import { ScriptedCluster } from "../clusters/scripted_cluster.ts";
import { internalsOf } from "../core/internals.ts";
import { committedKeys, ScriptedProducer, STATE_TOPIC } from "./scripted_producer.ts";

const CONFIG = { "log.cleaner.enable": "true", "log.cleaner.backoff.ms": "100" };

const COMPACTED = {
  "cleanup.policy": "compact",
  "min.cleanable.dirty.ratio": "0",
  "segment.ms": "100",
};

interface Absence {
  readonly replicas?: readonly number[];
  readonly deleteRetentionMs?: string;
  /** Runs just before node 1 returns. */
  readonly meanwhile?: (cluster: ScriptedCluster) => Promise<void>;
}

/** Deletes a key and aborts a transaction while node 1 is away. Returns how often it started over. */
async function absence(
  cluster: ScriptedCluster,
  { replicas = [1, 2, 3], deleteRetentionMs = "200", meanwhile }: Absence,
): Promise<number> {
  await cluster.createTopic(STATE_TOPIC);
  await cluster.createTopic("t", replicas, {
    "min.insync.replicas": String(replicas.length - 1),
    ...COMPACTED,
    "delete.retention.ms": deleteRetentionMs,
  });
  const producer = new ScriptedProducer(cluster, 1);
  await producer.init();
  await producer.commit("kept");
  await producer.commit("deleted");
  await producer.write("aborted");
  await cluster.stop(1);
  await producer.end("abort");
  await producer.commit("deleted", null);
  for (let i = 0; i < 25; i++) await producer.commit("other");
  assert(cluster.replicaOn(2, "t")!.log.segments.contiguousFrom > 10, "the log is compacted");
  const hasPurged = cluster.replicaOn(2, "t")!.log.purges.endOffset > 0;
  assertEquals(hasPurged, deleteRetentionMs === "200", "a stopped replica delays no purge");
  await meanwhile?.(cluster);
  let restarts = 0;
  cluster.node(1).logListeners.push((_level, message) => {
    if (message.includes("replicating it again")) restarts++;
  });
  await cluster.start(1);
  await cluster.inSync("t", replicas);
  await cluster.elect("t", replicas);
  await producer.commit("other");
  assertEquals(await committedKeys(cluster), ["kept", "other"]);
  return restarts;
}

Deno.test("returning replica: it serves neither a deleted key nor an aborted record", () =>
  ScriptedCluster.run(CONFIG, async (cluster) => assertEquals(await absence(cluster, {}), 1)));

Deno.test("returning replica: it keeps its log if nothing was purged", () =>
  ScriptedCluster.run(CONFIG, async (cluster) => {
    assertEquals(await absence(cluster, { deleteRetentionMs: "86400000" }), 0);
  }));

Deno.test("returning replica: a leader that has restarted still accounts for its purges", () =>
  ScriptedCluster.run(CONFIG, async (cluster) => {
    async function meanwhile(): Promise<void> {
      for (const id of [2, 3]) cluster.node(id).crash("killed");
      await cluster.start(2, 3);
      await cluster.inSync("t", [2, 3]);
    }
    assertEquals(await absence(cluster, { meanwhile }), 1);
  }));

Deno.test("returning replica: with one other replica, it keeps its old segments until it is in sync", () =>
  ScriptedCluster.run(CONFIG, async (cluster) => {
    const hasStray = () => cluster.node(1).disk.paths.some((path) => path.includes("-stray/"));
    let hadStray = false;
    cluster.node(1).logListeners.push(() => hadStray ||= hasStray());
    await absence(cluster, { replicas: [1, 2] });
    assertEquals([hadStray, hasStray()], [true, false]);
  }));

Deno.test("returning replica: after an unclean election, it gets back what it has compacted away", () =>
  ScriptedCluster.run(CONFIG, async (cluster) => {
    await cluster.createTopic(STATE_TOPIC);
    await cluster.createTopic("t", [1, 2], {
      ...COMPACTED,
      "min.insync.replicas": "1",
      "unclean.leader.election.enable": "true",
    });
    const producer = new ScriptedProducer(cluster, 1);
    await producer.init();
    await producer.commit("key");
    await cluster.stop(2);
    for (let i = 0; i < 10; i++) await producer.commit("key");
    cluster.node(1).crash("killed");
    await cluster.start(2);
    await producer.init();
    await producer.commit("other");
    await cluster.start(1);
    await cluster.inSync("t", [1, 2]);
    await cluster.elect("t", [1, 2]);
    await producer.commit("other");
    assertEquals(await committedKeys(cluster), ["key", "other"]);
  }));

/** Each fetch returns one batch, so that a test can interrupt a copy. */
const SLOW_COPY = { ...CONFIG, "replica.fetch.max.bytes": "1" };

/** Compacts `t` while node 3 is away, without a purge. Returns the list of its later fresh starts. */
async function overwriteWithoutNode3(cluster: ScriptedCluster): Promise<string[]> {
  await cluster.createTopic(STATE_TOPIC);
  await cluster.createTopic("t", [1, 2, 3], { ...COMPACTED, "min.insync.replicas": "2" });
  const producer = new ScriptedProducer(cluster, 1);
  await producer.init();
  await producer.commit("first");
  await cluster.stop(3);
  for (let i = 0; i < 30; i++) await producer.commit(`key ${i >> 1}`);
  assert(cluster.replicaOn(1, "t")!.log.segments.contiguousFrom > 40, "the log is compacted");
  const restarts: string[] = [];
  cluster.node(3).logListeners.push((_level, message) => {
    if (message.includes("replicating it again")) restarts.push(message);
  });
  return restarts;
}

Deno.test("returning replica: it keeps its log if the others have restarted, but purged nothing", () =>
  ScriptedCluster.run(CONFIG, async (cluster) => {
    const restarts = await overwriteWithoutNode3(cluster);
    cluster.node(2).crash("killed");
    await cluster.stop(1);
    await cluster.start(1, 3);
    await cluster.inSync("t", [1, 3]);
    assertEquals([restarts, cluster.replicaOn(3, "t")!.log.purges.endOffset], [[], 0]);
  }));

Deno.test("empty replica: its copy is reported, and continues with another leader", () =>
  ScriptedCluster.run(SLOW_COPY, async (cluster) => {
    const restarts = await overwriteWithoutNode3(cluster);
    for (const id of [1, 2]) cluster.node(id).crash("killed");
    await cluster.start(1, 2);
    const { disk } = cluster.node(3);
    disk.remove(disk.paths.find((path) => path.includes("/t-0/"))!.replace(/\/[^/]*$/, ""));
    const copies = () => countFullCopies(internalsOf(cluster.node(3).broker!));
    await cluster.start(3);
    await cluster.until("the copy is reported", () => copies() === 1);
    const leader = cluster.leaderOf("t")!;
    assert(cluster.replicaOn(3, "t")!.log.logEndOffset < 40, "the copy has gaps ahead");
    cluster.node(leader).crash("killed");
    await cluster.start(leader);
    await cluster.inSync("t");
    assertEquals([restarts, copies()], [[], 0]);
  }));

Deno.test("returning replica: it stores the purges of the log that it has copied", () =>
  ScriptedCluster.run(CONFIG, async (cluster) => {
    await absence(cluster, {});
    const { endOffset } = cluster.replicaOn(1, "t")!.log.purges;
    cluster.node(1).crash("killed");
    await cluster.start(1);
    assert(endOffset > 0 && cluster.replicaOn(1, "t")!.log.purges.endOffset >= endOffset);
  }));
