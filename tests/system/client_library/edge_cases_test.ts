import process from "node:process";
import { committedOffsets } from "../../../client/admin/group_offsets.ts";
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { Admin, Consumer } from "../../../sdk/client/mod.ts";
import {
  failureOf,
  type ProducerFixture,
  startProducerFixture,
} from "../../support/client/producer_fixture.ts";
import { TestBroker } from "../../support/test_broker.ts";

/** Starts a group at the latest offsets, and sends a record to the partition. Returns the first value it consumes. */
async function firstLatest(
  { bootstrapServers, create }: ProducerFixture,
  name: string,
  partition: number,
): Promise<unknown> {
  await using producer = create();
  await using consumer = new Consumer({
    bootstrapServers,
    topics: [name],
    group: name,
    from: "latest",
    onAssigned: async () => void await producer.send(name, { partition, value: "new" }),
  });
  const record = (await consumer.records().next()).value!;
  await consumer.commit(record);
  return record.value;
}

const CASES: Record<string, (f: ProducerFixture, name: string) => Promise<void>> = {
  async "the commit of an earlier record has its leader epoch"(
    { bootstrapServers, cluster, create },
    name,
  ) {
    await using producer = create();
    await producer.send(name, [{ value: "a" }, { value: "b" }]);
    await using consumer = new Consumer({
      bootstrapServers,
      topics: [name],
      group: name,
      autoCommit: false,
    });
    const records = consumer.records();
    const first = (await records.next()).value!;
    await records.next();
    await consumer.commit(first);
    const [{ offset, leaderEpoch }] = (await committedOffsets(cluster, name)).values();
    assertEquals([offset, leaderEpoch], [1, 0]);
  },

  async "latest reads all of a partition that was added while the group was stopped"(f, name) {
    await firstLatest(f, name, 0);
    await f.admin.createPartitions(name, 2);
    await using producer = f.create();
    await producer.send(name, { partition: 1, value: "old" });
    assertEquals(await firstLatest(f, name, 1), "old");
  },

  async "latest does not treat a partition as added only because it has no commit"(f, name) {
    await f.admin.createPartitions(name, 2);
    await f.admin.alterGroupOffsets(name, [{ topic: name, partition: 0, offset: 0 }]);
    await using producer = f.create();
    await producer.send(name, { partition: 1, value: "old" });
    assertEquals(await firstLatest(f, name, 1), "new");
  },

  async "a consumer warns about missing topics and partitions"({ bootstrapServers }, name) {
    const partitions = [{ topic: name, partition: 7 }, { topic: "typo", partition: 0 }];
    await using consumer = new Consumer({ bootstrapServers, topics: [name, "typo"], partitions });
    let text = "";
    const listener = ({ message }: Error) => {
      text = message;
      if (text.includes("typo")) void consumer.close();
    };
    process.on("warning", listener);
    await consumer.run(() => {}, { signal: AbortSignal.timeout(30_000) });
    process.off("warning", listener);
    assert(text.includes('topic "typo"') && text.includes(`partition ${name}-7`), text);
  },

  async "concurrent createPartitions calls with the same total succeed"({ admin }, name) {
    await Promise.all(Array.from({ length: 4 }, () => admin.createPartitions(name, 2)));
    assertEquals((await admin.describeTopic(name)).partitions.length, 2);
  },

  async "a timeout names an omitted sasl option"() {
    await using node = await TestBroker.start({
      "listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
      "sasl.enabled.mechanisms": "SCRAM-SHA-256",
    });
    await using admin = new Admin({ bootstrapServers: `127.0.0.1:${node.port}`, timeout: 3_000 });
    const text = await admin.listTopics().then(String, String);
    assert(text.includes("tls or sasl option"), text);
  },

  async "a transaction uses the partition count of a re-created topic"({ admin, create }, name) {
    await using producer = create({ transactionalId: name });
    const records = Array.from("abcdefgh", (key) => ({ key, value: "" }));
    await producer.transaction((transaction) => transaction.send(name, records));
    await admin.deleteTopic(name);
    await admin.createTopic(name, { partitions: 2 });
    await producer.transaction((transaction) => transaction.send(name, records));
    assertEquals((await admin.listOffsets(name, "latest")).map(({ offset }) => offset > 0), [
      true,
      true,
    ]);
  },
};

Deno.test("client: edge cases", async (test) => {
  await using fixture = await startProducerFixture();
  // The cases run concurrently, because some wait for timers.
  const results = await Promise.allSettled(
    Object.values(CASES).map(async (run, i) => {
      await fixture.admin.createTopic(`case${i}`, { partitions: 1 });
      await run(fixture, `case${i}`);
    }),
  );
  for (const [i, result] of results.entries()) {
    await test.step(Object.keys(CASES)[i], () => {
      if (result.status === "rejected") throw result.reason;
    });
  }
  await test.step("queued transactions are bounded", async () => {
    await using producer = fixture.create({ transactionalId: "queued" });
    const run = () => producer.transaction(() => {});
    const queued = Promise.all(Array.from({ length: 10_000 }, run));
    assertEquals(await failureOf(run()), ["BUFFER_FULL", "failed", true]);
    await queued;
    await run();
  });
});
