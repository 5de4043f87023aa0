/** `startCluster`, as programs use it to test what the loss of a node does to them. */
import { Kafka, logLevel } from "kafkajs";
import { assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { startCluster } from "../../../mod.ts";

Deno.test("a program writes on while each node of its cluster is killed and comes back", async () => {
  await using cluster = await startCluster();
  assertEquals([cluster.nodeIds, cluster.running], [[1, 2, 3], [1, 2, 3]]);
  const brokers = cluster.bootstrapServers.split(",");
  assertEquals(brokers.length, 3);
  const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING });
  const producer = kafka.producer();
  await producer.connect();
  for (const nodeId of cluster.nodeIds) {
    await cluster.kill(nodeId);
    assertEquals(cluster.running, [1, 2, 3].filter((id) => id !== nodeId));
    await producer.send({ topic: "t", messages: [{ value: `without ${nodeId}` }] });
    await cluster.start(nodeId);
  }
  await producer.disconnect();
  await cluster.stop(2);
  await cluster.start(2);
  const admin = kafka.admin();
  await admin.connect();
  assertEquals((await admin.fetchTopicOffsets("t"))[0].offset, "3");
  await admin.disconnect();
});

Deno.test("a cluster says what cannot be done with its nodes", async () => {
  await using cluster = await startCluster({ nodes: 1 });
  await assertRejects(() => cluster.start(1), Error, "node 1 runs already");
  await assertRejects(() => cluster.kill(2), Error, "node 2 does not run");
  await assertRejects(() => cluster.start(2), RangeError, "there is no node 2, only 1");
});
