import { createTopicIfMissing } from "../../../client/admin/create_topic.ts";
import { ClusterClient } from "../../../client/cluster.ts";
import { Consumer } from "../../../client/consumer/consumer.ts";
import { TransactionalProducer } from "../../../client/producer/transactional_producer.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { TestCluster } from "../../support/test_cluster.ts";
import { transactionalProducerCases } from "../../support/client/transactional_producer_cases.ts";

const SMALL_INTERNAL_TOPICS = {
  "offsets.topic.num.partitions": "1",
  "transaction.state.log.num.partitions": "1",
};

Deno.test("transactional producer", async (t) => {
  await using nodes = await TestCluster.start(1, () => SMALL_INTERNAL_TOPICS);
  for (const isLegacy of [false, true]) {
    for (const { title, run } of transactionalProducerCases(nodes.clientOptions, isLegacy)) {
      await t.step(`version ${isLegacy ? 1 : 2}: ${title}`, run);
    }
  }
});

Deno.test("transactional producer: a transaction survives the death of its coordinator and leader", async () => {
  await using nodes = await TestCluster.start(3, () => SMALL_INTERNAL_TOPICS);
  using cluster = new ClusterClient({ ...nodes.clientOptions, retryTimeoutMs: 60_000 });
  // Each node leads one of the partitions.
  await createTopicIfMissing(cluster, "t", { partitions: 3, replicationFactor: 3 });
  const producer = await TransactionalProducer.create(cluster, { transactionalId: "id" });
  const send = (text: string) =>
    producer.send([0, 1, 2].map((partition) => (
      { topic: "t", partition, value: new TextEncoder().encode(text), timestamp: 0 }
    )));
  await send("aborted");
  await producer.abort();
  await send("a");
  const { id } = await cluster.coordinator("id", "transaction");
  const sending = send("b");
  nodes.nodes[id - 1].broker!.abandon();
  await sending;
  await producer.commit();
  await send("c");
  await producer.commit();
  await send("open");

  await using consumer = new Consumer({
    cluster,
    onPositionLost() {},
    groupId: "g",
    isolation: "committed",
    initial: () => "beginning",
  });
  consumer.assign(new Map([["t", [0, 1, 2]]]));
  const read = ["", "", ""];
  await waitUntil(async () => {
    for (const { partition, record } of await consumer.poll(100)) {
      read[partition] += new TextDecoder().decode(record.value!);
    }
    return read.every((text) => text.includes("c"));
  });
  assertEquals(read, ["abc", "abc", "abc"]);
});
