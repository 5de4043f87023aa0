/** Requests that wait on a leader when its replica is removed must fail immediately, not time out. */
import { assertEquals } from "../../../lib/testing/assert.ts";
import { errorName } from "../../../protocol/errors.ts";
import { DeleteTopics } from "../../../protocol/messages/20_delete_topics.ts";
import { AlterPartitionReassignments } from "../../../protocol/messages/45_alter_partition_reassignments.ts";
import { batchOf, produceBatch } from "../../support/wire_records.ts";
import { DEFAULT_TIMEOUTS, ScriptedCluster } from "../../sim/clusters/scripted_cluster.ts";
import type { WireClient } from "../../support/wire_client.ts";

const timeoutMs = 10_000;

const REMOVALS: Record<string, (admin: WireClient) => Promise<unknown>> = {
  "a reassignment removes the leader": (admin) =>
    admin.request(AlterPartitionReassignments, 1, {
      timeoutMs,
      topics: [{ name: "t", partitions: [{ partitionIndex: 0, replicas: [2, 3] }] }],
    }),
  "the topic is deleted": (admin) =>
    admin.request(DeleteTopics, 5, { topicNames: ["t"], timeoutMs }),
};

for (const [condition, remove] of Object.entries(REMOVALS)) {
  Deno.test(`a pending acks=all write fails with NOT_LEADER_OR_FOLLOWER if ${condition}`, () =>
    ScriptedCluster.run(DEFAULT_TIMEOUTS, async (cluster) => {
      await cluster.createTopic("t", [1, 2, 3]);
      using producer = await cluster.connect(1);
      using admin = await cluster.connect(1);
      // One follower falls behind for a moment. It must not be the active controller.
      const follower = await cluster.activeController() === 2 ? 3 : 2;
      cluster.node(follower).hang();
      const pending = produceBatch(producer, "t", batchOf(["a"]), { timeoutMs });
      await remove(admin);
      cluster.node(follower).resume();
      assertEquals(errorName((await pending).errorCode), "NOT_LEADER_OR_FOLLOWER");
    }));
}
