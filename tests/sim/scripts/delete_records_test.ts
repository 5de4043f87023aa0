/** Records stay deleted once DeleteRecords is acknowledged (ADR 40). */
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { errorName } from "../../../protocol/errors.ts";
import { DeleteRecords } from "../../../protocol/messages/21_delete_records.ts";
import { LOG_START_CHECKPOINT } from "../../../storage/text_formats.ts";
import { DEFAULT_TIMEOUTS, ScriptedCluster } from "../clusters/scripted_cluster.ts";
import { type Machine, NODE_IDS } from "../core/machine.ts";

const CONFIG = { "log.flush.start.offset.checkpoint.interval.ms": "3600000" };
const VALUES = ["a", "b", "c"];

async function deleteRecords(
  cluster: ScriptedCluster,
  timeoutMs = 10_000,
  offset = 2,
): Promise<string> {
  using client = await cluster.connect(cluster.leaderOf("t")!);
  const topics = [{ name: "t", partitions: [{ partitionIndex: 0, offset }] }];
  const response = await client.request(DeleteRecords, 2, { topics, timeoutMs });
  return errorName(response.topics[0].partitions[0].errorCode);
}

function beforeCheckpoint({ disk }: Machine, run: () => Promise<void>): void {
  const replace = disk.replaceInBackground.bind(disk);
  disk.replaceInBackground = async (path, content) => {
    if (path.endsWith(LOG_START_CHECKPOINT)) await run();
    return await replace(path, content);
  };
}

for (const replicas of [[1], NODE_IDS]) {
  for (const failure of ["a kill", "a power failure"]) {
    Deno.test(`DeleteRecords: replicas ${replicas} keep their start after ${failure} of all nodes`, () =>
      ScriptedCluster.run(CONFIG, async (cluster) => {
        await cluster.createTopic("t", replicas);
        await cluster.produce("t", ["a"]);
        for (const id of replicas) await cluster.replicaOn(id, "t")!.log.sync();
        // The only replica would fsync a write with acks=all, and then could not lose its end.
        await cluster.produce("t", ["b", "c"], replicas.length === 1 ? 1 : -1);
        assertEquals(await deleteRecords(cluster, replicas.length === 1 ? 0 : 10_000), "NONE");
        for (const id of NODE_IDS) {
          cluster.node(id).crash("killed");
          if (failure !== "a kill") cluster.node(id).disk.crash();
        }
        await cluster.start(...NODE_IDS);
        await cluster.inSync("t", replicas);
        await cluster.elect("t", replicas.toReversed());
        await cluster.until("one node leads", () => cluster.leaderOf("t") === replicas.at(-1));
        await cluster.produce("t", ["d"]);
        for (const id of replicas) {
          assertEquals(cluster.valuesOn(id, "t"), failure === "a kill" ? ["c", "d"] : ["d"]);
        }
      }));
  }
}

Deno.test("DeleteRecords: it waits for a follower's disk, but replication does not", () =>
  ScriptedCluster.run({ ...CONFIG, ...DEFAULT_TIMEOUTS }, async (cluster) => {
    await cluster.createTopic("t");
    await cluster.produce("t", VALUES);
    const disk = Promise.withResolvers<void>();
    cluster.node(3).disk.diskDelay = disk.promise;
    assertEquals(await deleteRecords(cluster, 1500), "REQUEST_TIMED_OUT");
    await cluster.produce("t", ["d"]);
    assertEquals(cluster.valuesOn(3, "t"), ["c", "d"]);
    disk.resolve();
    assertEquals(await deleteRecords(cluster), "NONE");
  }));

Deno.test("DeleteRecords: a replica that was away stores the start before it joins the ISR", () =>
  ScriptedCluster.run({ ...CONFIG, ...DEFAULT_TIMEOUTS }, async (cluster) => {
    await cluster.createTopic("t");
    await cluster.produce("t", VALUES);
    cluster.isolateFromPeers(3);
    await cluster.inSync("t", [1, 2]);
    assertEquals(await deleteRecords(cluster, 30_000), "NONE");
    const checkpoint = Promise.withResolvers<void>();
    beforeCheckpoint(cluster.node(3), () => checkpoint.promise);
    cluster.network.heal();
    await cluster.until("node 3 has the start", () => cluster.valuesOn(3, "t").length === 1);
    await cluster.sim.sleep(4000);
    assertEquals(cluster.replicaOn(1, "t")!.isrSize, 2);
    checkpoint.resolve();
    await cluster.inSync("t");
  }));

for (const retained of [0, 1]) {
  Deno.test(`DeleteRecords: a replica joins the ISR while all but ${retained} records keep being deleted`, () =>
    ScriptedCluster.run({ ...CONFIG, ...DEFAULT_TIMEOUTS }, async (cluster) => {
      await cluster.createTopic("t");
      await cluster.stop(3);
      await cluster.produce("t", VALUES);
      assertEquals(await deleteRecords(cluster), "NONE");
      beforeCheckpoint(cluster.node(3), () => cluster.sim.sleep(1000));
      const started = cluster.start(3);
      const leader = cluster.replicaOn(1, "t")!;
      await cluster.until("node 3 is in the ISR", async () => {
        await cluster.produce("t", ["d"]);
        await deleteRecords(cluster, 0, leader.log.highWatermark - retained);
        return leader.isrSize === 3;
      });
      await started;
    }));
}

Deno.test("DeleteRecords: a start that keeps moving leaves a follower's disk mostly idle", () =>
  ScriptedCluster.run({ ...CONFIG, ...DEFAULT_TIMEOUTS }, async (cluster) => {
    const { sim } = cluster;
    await cluster.createTopic("t");
    let busyMs = 0;
    beforeCheckpoint(cluster.node(3), async () => {
      await sim.sleep(100);
      busyMs += 100;
    });
    for (const endMs = sim.nowMs + 3000; sim.nowMs < endMs; await sim.sleep(50)) {
      await cluster.produce("t", ["a"]);
      await deleteRecords(cluster, 0, -1);
    }
    assert(busyMs < 1000, `checkpoints took ${busyMs} ms`);
    assertEquals(await deleteRecords(cluster, 10_000, -1), "NONE");
  }));
