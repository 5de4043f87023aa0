import { Buffer } from "node:buffer";
import { alterShareOffsets } from "../../client/admin/share_groups.ts";
import { ClusterClient } from "../../client/cluster.ts";
import { assertEquals, assertMatch } from "../../lib/testing/assert.ts";
import { waitUntil } from "../../lib/testing/wait.ts";
import { DeleteRecords } from "../../protocol/messages/21_delete_records.ts";
import { deadLetter, job, QUICK_GROUPS, readAll } from "../../tests/support/group_fixtures.ts";
import { kafkaJs } from "../../tests/support/kafkajs.ts";
import { TestBroker } from "../../tests/support/test_broker.ts";
import { addTopic, produceRecords } from "../../tests/support/topics.ts";
import { run } from "../testing/run.ts";

const HOUR_MS = 3_600_000;

async function start() {
  const node = await TestBroker.start({
    ...QUICK_GROUPS,
    "transaction.state.log.num.partitions": "1",
    "takhin.encryption.keys": `a=${new Uint8Array(32).toBase64()}`,
  });
  const address = `127.0.0.1:${node.port}`;
  const client = new ClusterClient({ bootstrapServers: address });
  await addTopic(client, "jobs", { partitions: 2, configs: { "takhin.encryption": "true" } });
  await addTopic(client, "dlq.jobs");
  await alterShareOffsets(client, "workers", [{ topic: "jobs", partition: 1, offset: 0 }]);
  return {
    client,
    address,
    replay: (...args: string[]) => run("group", "replay", "workers", ...args, "-b", address),
    async [Symbol.asyncDispose]() {
      client.close();
      await node[Symbol.asyncDispose]();
    },
  };
}

const of = (offset: number, group = "workers") => ({ group, topic: "jobs", partition: 1, offset });
const EXECUTE = ["--topic", "dlq.jobs", "--execute"];

Deno.test("group replay: sends each of the group's dead letters back once, with its original headers", async () => {
  await using test = await start();
  const { client, replay } = test;
  await produceRecords(client, "jobs", [job(0), job(1), job(2), job(3)], 1);
  await produceRecords(client, "dlq.jobs", [
    deadLetter(of(0)),
    deadLetter(of(1, "mailers")),
    deadLetter(of(2), "job-2"),
    job(99),
  ], 0);
  assertMatch((await replay()).err, /has no dead-letter topic/);

  const plan = await replay("--topic", "dlq.jobs");
  assertMatch(plan.out, /jobs +2/);
  assertMatch(plan.err, /Dry run.*Every group that consumes these topics receives them again/);
  assertEquals(await readAll(client, "jobs", 4, 1), []);

  assertEquals((await replay(...EXECUTE)).err, "Replayed 2 records from dlq.jobs.\n");
  assertEquals((await replay(...EXECUTE)).err, "Replayed 0 records from dlq.jobs.\n");
  await produceRecords(client, "dlq.jobs", [deadLetter(of(3))], 0);
  assertEquals(JSON.parse((await replay(...EXECUTE, "--json")).out), {
    group: "workers",
    dryRun: false,
    deadLetterTopic: "dlq.jobs",
    topics: [{ topic: "jobs", records: 1 }],
    refused: 0,
    blockedPartitions: [],
  });
  assertEquals(await readAll(client, "jobs", 4, 1), [
    "job-0 trace=0",
    "job-2 trace=2",
    "job-3 trace=3",
  ]);
});

Deno.test("group replay: without the source record, it uses the copy or reports the dead letter", async () => {
  await using test = await start();
  const { client, replay } = test;
  await produceRecords(client, "jobs", [job(0), job(1), job(2), job(3)], 1);
  await client.sendToLeader("jobs", 1, DeleteRecords, {
    topics: [{ name: "jobs", partitions: [{ partitionIndex: 1, offset: 2 }] }],
    timeoutMs: 60_000,
  });
  await produceRecords(client, "dlq.jobs", [
    deadLetter(of(0)),
    deadLetter(of(1), "job-1"),
    // These two look like dead letters from an earlier topic with the same name.
    { ...deadLetter(of(2)), timestamp: Date.now() - HOUR_MS },
    deadLetter(of(3), "old-3"),
    deadLetter({ ...of(0), topic: "deleted" }),
  ], 0);
  const { code, err } = await replay(...EXECUTE);
  assertEquals(code, 1);
  assertMatch(err, /dlq.jobs-0, offset 0: Offset 0 of jobs-1 no longer exists/);
  assertMatch(err, /dlq.jobs-0, offset 2: Offset 2 of jobs-1 is now another record/);
  assertMatch(err, /dlq.jobs-0, offset 4: deleted: /);
  assertMatch(err, /3 dead letters cannot be replayed/);
  assertEquals(await readAll(client, "jobs", 4, 1), ["job-1", "old-3"]);
  assertEquals((await replay(...EXECUTE)).code, 0);
});

Deno.test("group replay: the topic ID identifies the source record, and a copy keeps the job's headers", async () => {
  await using test = await start();
  const { client, replay } = test;
  const { topicId } = await client.topic("jobs");
  await produceRecords(client, "jobs", [job(0), job(1, Date.now() + HOUR_MS / 2)], 1);
  const copy = deadLetter(of(9), "job-9");
  const header = [Buffer.from("x-original-url"), Buffer.from("u")] as const;
  await produceRecords(client, "dlq.jobs", [
    deadLetter({ ...of(0), "topic.id": "SBPLDKBhRv-bnLLGkySCcg" }),
    deadLetter({ ...of(1), "topic.id": topicId }),
    { ...copy, headers: [header, ...copy.headers!] },
  ], 0);
  assertMatch((await replay(...EXECUTE)).err, /Offset 0 of jobs-1 is now another record/);
  assertEquals(await readAll(client, "jobs", 2, 1), ["job-1 trace=1", "job-9 x-original-url=u"]);
});

Deno.test("group replay: it stops at a dead letter that names a topic that the group does not consume", async () => {
  await using test = await start();
  const { client, replay } = test;
  await addTopic(client, "payments");
  await produceRecords(client, "dlq.jobs", [
    deadLetter({ ...of(0), topic: "payments" }, "forged"),
    deadLetter(of(0), "job-0"),
  ], 0);
  const { code, err } = await replay(...EXECUTE);
  assertEquals([code, await readAll(client, "payments", 0)], [1, []]);
  assertMatch(err, /has no offsets in payments/);
  const skip = /takhin (group reset-offsets .* --execute)/.exec(err)![1].split(" ");
  assertEquals((await run(...skip, "-b", test.address)).code, 0);
  assertEquals((await replay(...EXECUTE)).code, 0);
  assertEquals(await readAll(client, "jobs", 0, 1), ["job-0"]);
});

Deno.test("group replay: it stops at a record of an open transaction, and skips it after an abort", async () => {
  await using test = await start();
  const { client, replay } = test;
  const producer = kafkaJs(test.address, 10).producer({ transactionalId: "t", idempotent: true });
  await producer.connect();
  try {
    const transaction = await producer.transaction();
    await transaction.send({ topic: "jobs", messages: [{ value: "job-0", partition: 1 }] });
    await produceRecords(client, "dlq.jobs", [deadLetter(of(0), "job-0")], 0);
    assertMatch((await replay(...EXECUTE)).err, /an open transaction\nThe replay stops/);
    await transaction.abort();
  } finally {
    await producer.disconnect();
  }
  await waitUntil(async () => /an aborted transaction/.test((await replay(...EXECUTE)).err));
  assertEquals((await replay(...EXECUTE)).code, 0);
  assertEquals(await readAll(client, "jobs", 1, 1), []);
});
