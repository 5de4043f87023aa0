/** Nodes that start on their disks from before a restore, on virtual time. */
import { assert, assertEquals, assertMatch } from "../../../lib/testing/assert.ts";
import type { MemoryFiles } from "../../../lib/testing/memory_files.ts";
import { seeds } from "../../../lib/testing/runs.ts";
import { listSnapshots } from "../../../raft/log/snapshot.ts";
import { internalsOf } from "../../sim/core/internals.ts";
import { NODE_IDS } from "../../sim/core/machine.ts";
import { restoreNode } from "../tiering/restore_node.ts";
import { TieredCluster } from "../tiering/tiered_cluster.ts";

const METADATA_LOG = "/data/__cluster_metadata-0";
const REMEDY = /from before the restore .* empty this node's data directories/;
const FREQUENT_SNAPSHOTS = { "metadata.log.max.record.bytes.between.snapshots": "500" };

/** Longer than several elections. */
const SETTLE_MS = 2000;

const raftOf = (cluster: TieredCluster, id: number) =>
  internalsOf(cluster.node(id).broker!).metadata.raft;

function metadataFilesOf(disk: MemoryFiles): Record<string, string> {
  const paths = disk.paths.filter((path) =>
    path.startsWith(METADATA_LOG) && /\.(?:log|checkpoint)$/.test(path)
  );
  return Object.fromEntries(paths.map((path) => [path, disk.readFile(path).toBase64()]));
}

/** Restores node 1, and lets node 2 join it. */
async function restore(cluster: TieredCluster): Promise<void> {
  await restoreNode(cluster, NODE_IDS, { mayFenceRunning: true });
  await cluster.start(1, 2);
}

/** Each restart of all nodes advances the epoch. */
async function restartAll(cluster: TieredCluster): Promise<void> {
  cluster.kill();
  await cluster.start(...NODE_IDS);
}

for (const seed of seeds(8)) {
  const [hasSnapshots, wasRestored, wasShutDown] = [1, 2, 4].map((bit) => (seed & bit) !== 0);
  const config = hasSnapshots ? FREQUENT_SNAPSHOTS : {};
  TieredCluster.test(
    `a node with its disk from before a restore exits unchanged, and disturbs no other (seed ${seed})`,
    { nodes: 3, config, seed },
    async (cluster) => {
      const { sim } = cluster;
      await cluster.topic("t");
      await cluster.runTasks(10);
      if (wasRestored) {
        cluster.kill();
        await restore(cluster);
        await cluster.start(3);
      }
      for (let restarts = seed % 3; restarts > 0; restarts--) await restartAll(cluster);
      if (wasShutDown) await cluster.stop(3);
      cluster.kill();
      const [, , oldDisk] = cluster.copyDisks();
      assertEquals(listSnapshots(oldDisk, METADATA_LOG).length > 0, hasSnapshots);
      await restore(cluster);
      const before = raftOf(cluster, 1).leaderAndEpoch;

      const old = Object.assign(cluster.node(3), { disk: oldDisk.copy(), mayExit: true });
      void old.start();
      await sim.sleep(SETTLE_MS);
      assertMatch(String(old.exitError), REMEDY);
      assertEquals(metadataFilesOf(old.disk), metadataFilesOf(oldDisk));
      for (const id of [1, 2]) assertEquals(raftOf(cluster, id).leaderAndEpoch, before);

      old.wipe();
      assert(await old.start(), `the remedy fails: ${old.exitError}`);
      await restartAll(cluster);
      assertEquals(old.exitError, null);
    },
  );
}

TieredCluster.test(
  "a restore on one node of a running cluster stops neither the other nodes nor their quorum",
  { nodes: 3 },
  async (cluster) => {
    await cluster.topic("t");
    await cluster.runTasks(10);
    await cluster.stop(1);
    await restoreNode(cluster, [1], { mayFenceRunning: true });
    const warnings: string[] = [];
    for (const id of [2, 3]) {
      // The restore has taken over the object store.
      cluster.node(id).isExpectedError = (line) => /object store/.test(line);
      cluster.node(id).logListeners.push((_, line) => warnings.push(line));
    }
    await cluster.start(1);
    await cluster.sim.sleep(SETTLE_MS);
    assertMatch(warnings.join("\n"), REMEDY);
    assertEquals(raftOf(cluster, 1).voters.map(({ id }) => id), [1]);
    cluster.node(1).crash("killed");
    await cluster.createTopic("later", [2, 3]);
  },
);

TieredCluster.test(
  "a node with an empty disk joins the restored quorum after an old node has reported its epoch",
  { nodes: 3 },
  async (cluster) => {
    await cluster.topic("t");
    await cluster.runTasks(10);
    for (let restarts = 0; restarts < 4; restarts++) await restartAll(cluster);
    cluster.kill();
    await restoreNode(cluster, [1, 2], { mayFenceRunning: true });
    cluster.node(3).mayExit = true;
    const starting = cluster.start(2, 3);
    await cluster.sim.sleep(SETTLE_MS);
    await cluster.start(1);
    await starting;
    assertMatch(String(cluster.node(3).exitError), REMEDY);
    assertEquals(raftOf(cluster, 2).leaderAndEpoch, raftOf(cluster, 1).leaderAndEpoch);
  },
);
