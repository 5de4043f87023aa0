/** The backup of group offsets neither blocks groups nor uploads needlessly. */
import { GROUP_METADATA_TOPIC } from "../../../config/internal_topics.ts";
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { OffsetCommit } from "../../../protocol/messages/08_offset_commit.ts";
import { OffsetFetch } from "../../../protocol/messages/09_offset_fetch.ts";
import { FindCoordinator } from "../../../protocol/messages/10_find_coordinator.ts";
import type { TieredPartition } from "../../../cluster/tiering/tiered_partition.ts";
import { uploadDelayOf } from "../../../server/monitoring/tiering_health.ts";
import { UNVERIFIED_MARKER } from "../../../storage/log/remote_markers.ts";
import { restoreNode } from "./restore_node.ts";
import { TieredCluster } from "./tiered_cluster.ts";

function commit(cluster: TieredCluster, committedOffset: number, committedMetadata = "") {
  return cluster.until("the offset is committed", async () => {
    const { nodeId } = await cluster.request(FindCoordinator, 2, { key: "g" });
    if (nodeId < 1) return false;
    using client = await cluster.connect(nodeId);
    const { topics } = await client.request(OffsetCommit, 8, {
      groupId: "g",
      topics: [{ name: "t", partitions: [{ committedOffset, committedMetadata }] }],
    });
    return topics[0].partitions[0].errorCode === ErrorCode.NONE;
  });
}

async function assertRestored(cluster: TieredCluster, metadata: string): Promise<void> {
  cluster.kill();
  await restoreNode(cluster, [1]);
  await cluster.start(1);
  await cluster.until("the offset is restored", async () => {
    const { topics } = await cluster.request(OffsetFetch, 7, { groupId: "g", topics: null });
    return topics[0]?.partitions[0].metadata === metadata;
  });
}

function offsetPuts({ store }: TieredCluster): number {
  return store.requests
    .filter(({ method, key }) => method === "PUT" && key.includes(GROUP_METADATA_TOPIC)).length;
}

TieredCluster.test("only changed or aging offsets are uploaded", {
  config: { "offsets.retention.minutes": "2" },
}, async (cluster) => {
  await (await cluster.topic("t")).writeAndEvict(11);
  const isUploaded = async (offset: number, metadata: string) => {
    const before = offsetPuts(cluster);
    await commit(cluster, offset, metadata);
    await cluster.runTasks(10);
    return offsetPuts(cluster) > before;
  };
  for (const [offset, metadata] of [[1, ""], [2, ""], [1, ""], [1, "m"]] as const) {
    assert(await isUploaded(offset, metadata));
    for (let i = 0; i < 4; i++) assertEquals(await isUploaded(offset, metadata), false);
    const tier = cluster.replicaOn(1, GROUP_METADATA_TOPIC)!.tier as TieredPartition;
    assertEquals(uploadDelayOf(tier, cluster.tiering().config), null);
  }
  await cluster.runTasks(150);
  assert(await isUploaded(1, "m"));
  await assertRestored(cluster, "m");
});

for (const hasMore of [false, true]) {
  TieredCluster.test(
    `after a crash in an outage, groups continue, and a topic ${
      hasMore ? "waits if a late replica has more records" : "continues once all replicas are back"
    }`,
    { nodes: 3, config: { "min.insync.replicas": "2" } },
    async (cluster) => {
      const configs = { "takhin.remote.lag.ms": "0", "local.retention.bytes": "-1" };
      const topic = await cluster.topic("t", configs, [3, 1, 2]);
      await topic.write(3);
      await commit(cluster, 1);
      await cluster.runTasks();
      const disks = cluster.copyDisks();
      if (hasMore) await topic.write(1);
      await topic.untilUploaded(topic.values.length);
      cluster.store.isDown = true;
      cluster.kill();
      if (hasMore) cluster.replaceDisks(disks.slice(0, 2));
      await cluster.start(1, 2);
      await cluster.runTasks(200);
      await cluster.start(3);
      await commit(cluster, 2);
      if (hasMore) {
        await cluster.runTasks(50);
        assert([1, 2].some((id) => cluster.replicaOn(id, "t")!.isHeld));
        cluster.store.isDown = false;
      }
      await cluster.inSync("t");
      await topic.write(1);
      cluster.store.isDown = false;
      await topic.untilUploaded(topic.values.length);
      await topic.assertReadable();
    },
  );
}

TieredCluster.test(
  "groups continue in an outage although their log has lost its end",
  {},
  async (cluster) => {
    await (await cluster.topic("t")).writeAndEvict(11);
    await commit(cluster, 1);
    const { directory, segments: { active } } = cluster.replicaOn(1, GROUP_METADATA_TOPIC)!.log;
    const shorter = cluster.node(1).disk.readFile(active.logPath).slice();
    await commit(cluster, 2);
    await cluster.runTasks();
    cluster.kill();
    const { disk } = cluster.node(1);
    disk.writeFile(active.logPath, shorter);
    disk.writeFile(`${directory}/${UNVERIFIED_MARKER}`, new Uint8Array(0));
    cluster.store.isDown = true;
    await cluster.start(1);
    assert(cluster.replicaOn(1, GROUP_METADATA_TOPIC)!.isHeld);
    await commit(cluster, 3, "m");
    cluster.store.isDown = false;
    await cluster.runTasks(60);
    await assertRestored(cluster, "m");
  },
);
