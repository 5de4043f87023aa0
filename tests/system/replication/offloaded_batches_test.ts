/** The leader changes while the batch threads work on pipelined requests. */
import { assertEquals } from "../../../lib/testing/assert.ts";
import { errorName } from "../../../protocol/errors.ts";
import { Produce } from "../../../protocol/messages/00_produce.ts";
import { ElectLeaders } from "../../../protocol/messages/43_elect_leaders.ts";
import { AlterPartitionReassignments } from "../../../protocol/messages/45_alter_partition_reassignments.ts";
import { ScriptedCluster } from "../../sim/clusters/scripted_cluster.ts";
import { batchOf, NAMED_VERSION } from "../../support/wire_records.ts";

const VALUES = ["a", "b", "c", "d", "e"];

/** At this level, every batch is compressed in a thread. */
const TOPIC_CONFIGS = { "compression.type": "zstd", "compression.zstd.level": "4" };

async function producePipelined(cluster: ScriptedCluster, node: number): Promise<string[]> {
  using client = await cluster.connect(node);
  for (const [baseSequence, value] of VALUES.entries()) {
    const records = batchOf([value], { producerId: 1, producerEpoch: 0, baseSequence });
    const topicData = [{ name: "t", partitionData: [{ index: 0, records }] }];
    await client.send(Produce, NAMED_VERSION, { acks: -1, timeoutMs: 10_000, topicData });
  }
  const errors = [];
  for (const _ of VALUES) {
    const { responses } = (await client.receive(Produce, NAMED_VERSION)).body;
    errors.push(errorName(responses[0].partitionResponses[0].errorCode));
  }
  return errors;
}

Deno.test("offloaded batches: retries after a leader change are appended once and in order", async () => {
  await ScriptedCluster.run({}, async (cluster) => {
    await cluster.createTopic("t", [1, 2, 3], TOPIC_CONFIGS);
    await cluster.inSync("t");
    await cluster.until("node 1 leads", () => cluster.leaderOf("t") === 1);
    await cluster.request(AlterPartitionReassignments, 0, {
      timeoutMs: 10_000,
      topics: [{ name: "t", partitions: [{ partitionIndex: 0, replicas: [2, 1, 3] }] }],
    });
    const producing = producePipelined(cluster, 1);
    const topicPartitions = [{ topic: "t", partitions: [0] }];
    await cluster.request(ElectLeaders, 2, { electionType: 0, topicPartitions, timeoutMs: 10_000 });
    assertEquals((await producing).at(-1), "NOT_LEADER_OR_FOLLOWER");
    await cluster.until("node 2 leads", () => cluster.leaderOf("t") === 2);
    assertEquals(await producePipelined(cluster, 2), VALUES.map(() => "NONE"));
    for (const id of [1, 2, 3]) assertEquals(cluster.valuesOn(id, "t"), VALUES);
  });
});
