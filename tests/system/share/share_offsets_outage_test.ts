import { SHARE_GROUP_STATE_TOPIC } from "../../../config/internal_topics.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { DescribeShareGroupOffsets } from "../../../protocol/messages/90_describe_share_group_offsets.ts";
import { ScriptedCluster } from "../../sim/clusters/scripted_cluster.ts";
import { ONE_STATE_PARTITION } from "./wire_member.ts";

const CONFIG = {
  ...ONE_STATE_PARTITION,
  "share.coordinator.state.topic.replication.factor": "1",
  "share.coordinator.state.topic.min.isr": "1",
};

Deno.test("DescribeShareGroupOffsets does not wait for a share coordinator that has no leader", () =>
  ScriptedCluster.run(CONFIG, async (cluster) => {
    await cluster.createTopic("t");
    const key = { groupId: "g", topicId: cluster.replicaOn(1, "t")!.topicId, partition: 0 };
    await cluster.node(1).broker!["services"].sharePersister.initialize(key, 1, 0);
    const coordinator = cluster.leaderOf(SHARE_GROUP_STATE_TOPIC)!;
    const other = coordinator === 1 ? 2 : 1;
    await cluster.stop(coordinator);
    await cluster.until(
      "the partition is offline",
      async () => (await cluster.partition(other, SHARE_GROUP_STATE_TOPIC))?.leaderId === -1,
    );
    using client = await cluster.connect(other);
    const { groups: [{ topics }] } = await client.request(DescribeShareGroupOffsets, 1, {
      groups: [{ groupId: "g", topics: [{ topicName: "t", partitions: [0] }] }],
    });
    assertEquals(
      topics[0].partitions[0].errorMessage,
      `Partition ${SHARE_GROUP_STATE_TOPIC}-0 has no leader.`,
    );
  }));
