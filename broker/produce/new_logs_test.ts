import { NewReplicas } from "../../cluster/replicas/new_replicas.ts";
import { systemClock } from "../../lib/async/clock.ts";
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { patchMethod } from "../../lib/testing/patches.ts";
import { Produce } from "../../protocol/messages/00_produce.ts";
import { producerBatch } from "../../storage/testing/batches.ts";
import { createTopic, TestBroker } from "../../tests/support/test_broker.ts";
import { NAMED_VERSION } from "../../tests/support/wire_records.ts";

const PARTITIONS = 100;

for (const transactionalId of [null, "id"]) {
  Deno.test(`produce: a request yields while it creates logs (transactional ID: ${transactionalId})`, async () => {
    let [created, withoutYield, mostWithoutYield] = [0, 0, 0];
    // Each log takes one virtual millisecond.
    const clock = { ...systemClock, monotonic: () => systemClock.monotonic() + created };
    const files = new MemoryFiles();
    await using node = await TestBroker.start({}, { clock, files });
    const client = await node.connect();
    using _ = { [Symbol.dispose]: patchMethod(NewReplicas, "createInSteps", () => () => {})() };
    await createTopic(client, "t", { partitions: PARTITIONS });
    files.failure = (operation, path) => {
      if (operation !== "mkdir" || !path.includes("/t-")) return null;
      created++;
      if (withoutYield++ === 0) queueMicrotask(() => withoutYield = 0);
      mostWithoutYield = Math.max(mostWithoutYield, withoutYield);
      return null;
    };
    const records = producerBatch(1, 0, 0, { transactional: transactionalId !== null }).bytes;
    const partitionData = Array.from({ length: PARTITIONS }, (_, index) => ({ index, records }));
    const topicData = [{ name: "t", partitionData }];
    const request = { transactionalId, acks: 1, timeoutMs: 10_000, topicData };
    await client.request(Produce, NAMED_VERSION, request);
    assertEquals(created, PARTITIONS);
    assert(mostWithoutYield < 20, `${mostWithoutYield} logs in a row`);
  });
}
