import { assertEquals } from "../../lib/testing/assert.ts";
import { kafkaJs } from "../../tests/support/kafkajs.ts";
import { TestBroker } from "../../tests/support/test_broker.ts";
import { addTopic } from "../../tests/support/topics.ts";
import { DeadLetterReplay } from "./dead_letter_replay.ts";

Deno.test("DeadLetterReplay: with stopsIfBlocked, the position does not pass the last stable offset", async () => {
  await using node = await TestBroker.start({ "transaction.state.log.num.partitions": "1" });
  const { serviceHost } = node.broker;
  using client = serviceHost.internalClient("test");
  await addTopic(client, "dlq");
  const producer = kafkaJs(`127.0.0.1:${node.port}`, 10)
    .producer({ transactionalId: "t", idempotent: true });
  await producer.connect();
  try {
    await (await producer.transaction()).send({ topic: "dlq", messages: [{ value: "a" }] });
  } finally {
    await producer.disconnect();
  }
  const replay = new DeadLetterReplay({
    client,
    topic: "dlq",
    // A previous leader can report an end offset that is not stable on its successor yet.
    request: { from: { 0: "0" }, until: { 0: "1" } },
    dryRun: true,
    matches: () => true,
    stopsIfBlocked: true,
    scheduler: serviceHost.scheduler,
  });
  await replay.run();
  assertEquals([replay.position.get(0), replay.blockedPartitions], [0, [0]]);
});
