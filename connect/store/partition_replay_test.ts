import { assertEquals } from "../../lib/testing/assert.ts";
import { createTopic, TestBroker } from "../../tests/support/test_broker.ts";
import { PartitionReplay } from "./partition_replay.ts";

Deno.test("partition replay: calls that wait for a read share the next one", async () => {
  await using node = await TestBroker.start();
  await createTopic(await node.connect(), "t");
  using cluster = node.broker.serviceHost.internalClient("test");
  const options = { cluster, logger: node.logger, topic: "t", partition: 0 };
  const replay = new PartitionReplay(options, () => ({ apply() {} }));
  const reads = Array.from({ length: 100 }, () => replay.read());
  await Promise.all(reads);
  assertEquals(new Set(reads).size <= 2, true);
});
