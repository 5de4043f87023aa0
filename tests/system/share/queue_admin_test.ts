/** Job counts, dead letters and replay in `takhin/queue`. */
import { ClusterClient } from "../../../client/cluster.ts";
import { assertEquals, assertMatch, assertRejects } from "../../../lib/testing/assert.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { Queue } from "../../../sdk/queue/mod.ts";
import { ConsoleNode } from "../../../services/console/http/testing/console_node.ts";
import { acquire, deadLetter, QUICK_GROUPS } from "../../support/group_fixtures.ts";
import { TestBroker } from "../../support/test_broker.ts";
import { produceRecords } from "../../support/topics.ts";

function queueOn(port: number, timeoutMs = 60_000) {
  const queue = new Queue<number>("jobs", { bootstrapServers: `127.0.0.1:${port}`, timeoutMs });
  return Object.assign(queue, { [Symbol.asyncDispose]: () => queue.close() });
}

Deno.test("queue: counts() follows each job's state", async () => {
  await using node = await TestBroker.start(QUICK_GROUPS);
  await using queue = queueOn(node.port);
  await assertRejects(() => queue.counts(), Error, "queue.setup()");
  await queue.setup({ backoffMs: 60_000, deadLetterTopic: "dlq.jobs" });
  for (let n = 0; n < 10; n++) await queue.add(n);
  const idle = {
    unfinished: 10,
    waiting: 10,
    active: 0,
    retrying: 0,
    deadLetters: 0,
    delayed: 0,
    overdue: 0,
  };
  assertEquals(await queue.counts(), idle);
  const open = () =>
    new ClusterClient({ bootstrapServers: `127.0.0.1:${node.port}`, clientId: "w" });
  await using held = await acquire(open, "jobs", "jobs", 5);
  for (const [n, type] of (["accept", "release", "reject"] as const).entries()) {
    await held.consumer.acknowledge(held.records[n], type);
  }
  await waitUntil(async () => (await queue.counts()).unfinished === 8);
  const busy = {
    unfinished: 8,
    waiting: 5,
    active: 2,
    retrying: 1,
    deadLetters: 1,
    delayed: 0,
    overdue: 0,
  };
  assertEquals(await queue.counts(), busy);
});

Deno.test("queue: counts() resolves with nulls if the broker does not respond", async () => {
  using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  await using queue = queueOn(listener.addr.port, 50);
  assertEquals(new Set(Object.values(await queue.counts())), new Set([null]));
});

Deno.test("queue: deadLetters() and replay() share their position with the console's replay", async () => {
  await using api = await ConsoleNode.start(QUICK_GROUPS);
  using client = api.client();
  await using queue = queueOn(api.node.port);
  await queue.setup({ deadLetterTopic: "dlq.jobs" });
  await queue.add(7);
  await using _member = await acquire(() => api.client(), "jobs", "jobs", 1);
  const fail = (value: string, group = "jobs") =>
    produceRecords(client, "dlq.jobs", [
      deadLetter({ group, topic: "jobs", partition: 0, offset: 0 }, value),
    ], 0);
  const count = async () => (await queue.counts()).deadLetters;
  await fail("7");
  await fail("7", "other");
  assertEquals(await count(), 1);
  await fail("{");
  assertEquals(await count(), 2);
  const [valid, invalid, ...rest] = await Array.fromAsync(queue.deadLetters());
  assertEquals([valid.id, valid.data, valid.error.message, rest], ["jobs:0:0", 7, "Failed", []]);
  assertMatch(invalid.dataError!, /SyntaxError/);

  assertEquals((await queue.replay({ dryRun: true })).replayed, 2);
  const running = queue.replay();
  await assertRejects(() => queue.replay(), Error, "in progress");
  assertEquals(await running, { replayed: 2, failed: 0, isBlocked: false, problems: [] });
  await fail("7");
  const { body } = await api.request("POST", "/groups/jobs/replay", {});
  assertEquals(body.topics, [{ topic: "jobs", records: 1 }]);
  assertEquals([await count(), (await queue.replay()).replayed], [0, 0]);
  assertEquals(await Array.fromAsync(queue.deadLetters()), []);
  assertEquals((await queue.counts()).unfinished, 4);
});

Deno.test("queue: counts() is exact if the broker truncates its list of in-flight ranges", async () => {
  await using api = await ConsoleNode.start(QUICK_GROUPS);
  await using queue = queueOn(api.node.port);
  await queue.setup();
  await Promise.all(Array.from({ length: 600 }, (_, n) => queue.add(n)));
  await using held = await acquire(() => api.client(), "jobs", "jobs", 600);
  const even = held.records.filter((_, n) => n % 2 === 0);
  await Promise.all(even.map((record) => held.consumer.acknowledge(record, "accept")));
  assertEquals((await queue.counts()).active, 300);
});
