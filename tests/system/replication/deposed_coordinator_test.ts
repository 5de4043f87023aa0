/** A group coordinator that has been replaced without knowing it. */
import { assertEquals } from "../../../lib/testing/assert.ts";
import { errorName, isRetriable } from "../../../protocol/errors.ts";
import { OffsetCommit } from "../../../protocol/messages/08_offset_commit.ts";
import { OffsetFetch } from "../../../protocol/messages/09_offset_fetch.ts";
import { FindCoordinator } from "../../../protocol/messages/10_find_coordinator.ts";
import { ScriptedCluster } from "../../sim/clusters/scripted_cluster.ts";
import { CONTROLLER_PORT, NODE_IDS } from "../../sim/core/machine.ts";

const OFFSETS_TOPIC = "__consumer_offsets";
const CONFIG = { "offsets.topic.num.partitions": "1" };

async function commit(cluster: ScriptedCluster, node: number, committedOffset: number) {
  using client = await cluster.connect(node);
  const topics = [{ name: "t", partitions: [{ partitionIndex: 0, committedOffset }] }];
  await cluster.until(`node ${node} commits offset ${committedOffset}`, async () => {
    const response = await client.request(OffsetCommit, 8, { groupId: "g", topics });
    return errorName(response.topics[0].partitions[0].errorCode) === "NONE";
  });
}

async function fetchStable(cluster: ScriptedCluster, node: number): Promise<number | "retry"> {
  using client = await cluster.connect(node);
  const { groups: [{ errorCode, topics }] } = await client.request(OffsetFetch, 8, {
    groups: [{ groupId: "g", topics: [{ name: "t", partitionIndexes: [0] }] }],
    requireStable: true,
  });
  return isRetriable(errorCode) ? "retry" : topics[0].partitions[0].committedOffset;
}

Deno.test("OffsetFetch: a deposed coordinator does not return a stale offset as stable", () =>
  ScriptedCluster.run(CONFIG, async (cluster) => {
    const controller = await cluster.activeController();
    const [deposed, other] = NODE_IDS.filter((id) => id !== controller);
    await cluster.createTopic("t");
    using client = await cluster.connect(controller);
    await cluster.until("the group has a coordinator", async () => {
      const { errorCode } = await client.request(FindCoordinator, 3, { key: "g" });
      return errorName(errorCode) === "NONE";
    });
    await cluster.inSync(OFFSETS_TOPIC);
    await cluster.elect(OFFSETS_TOPIC, [deposed, controller, other]);
    await commit(cluster, deposed, 1);
    assertEquals(await fetchStable(cluster, deposed), 1);

    cluster.network.block(controller, deposed, CONTROLLER_PORT);
    await cluster.elect(OFFSETS_TOPIC, [controller, other, deposed]);
    await commit(cluster, controller, 2);
    assertEquals(await fetchStable(cluster, deposed), "retry");
    assertEquals(await fetchStable(cluster, controller), 2);
  }));
