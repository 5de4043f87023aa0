/** `startCluster`, as applications use it to test how they handle the loss of a node. */
import { Kafka, logLevel } from "kafkajs";
import { assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { startCluster } from "../../../mod.ts";

Deno.test("startCluster: a producer keeps writing while each node is killed and restarted", async () => {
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

Deno.test("startCluster: start() and kill() reject an unknown node or one in the wrong state", async () => {
  await using cluster = await startCluster({ nodes: 1 });
  await assertRejects(() => cluster.start(1), Error, "node 1 is already running");
  await assertRejects(() => cluster.kill(2), Error, "node 2 is not running");
  await assertRejects(() => cluster.start(2), RangeError, "node 2 not found; the node IDs are 1");
});
