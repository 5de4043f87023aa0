import { createTopic } from "../../../tests/support/test_broker.ts";
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { DeleteRecords } from "../../../protocol/messages/21_delete_records.ts";
import { DeleteTopics } from "../../../protocol/messages/20_delete_topics.ts";
import { produceRecords } from "../../../tests/support/topics.ts";
import type { LiveChanges, LiveError, LiveList, LiveRecords } from "../api/live.ts";
import type { Topic, TopicDetails } from "../api/topics.ts";
import { ConsoleNode } from "../http/testing/console_node.ts";
import { LiveClient } from "./testing/live_client.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";

const encode = (text: string) => new TextEncoder().encode(text);

/** Starts a node with the topic `orders`. */
async function start(partitions = 1) {
  const api = await ConsoleNode.start();
  await createTopic(await api.node.connect(), "orders", { partitions });
  return api;
}

async function produce({ node }: ConsoleNode, values: readonly string[], partition?: number) {
  using client = node.broker.serviceHost.internalClient("test");
  const records = values.map((value) => ({ value: encode(value), timestamp: 1 }));
  await produceRecords(client, "orders", records, partition);
}

const valuesOf = (messages: readonly LiveRecords[]) =>
  messages.flatMap(({ items }) => items.map(({ value }) => value?.data));

const numbers = (from: number, count: number) =>
  Array.from({ length: count }, (_, i) => String(from + i));

Deno.test("live: a burst of 1,000 records arrives complete and in order", async () => {
  await using api = await start();
  await using page = await LiveClient.connect(api.node.broker.httpUrl!);
  page.send({ subscribe: "records:orders" });
  assertEquals((await page.next<LiveRecords>("records")).next, { 0: "0" });
  await produce(api, numbers(0, 1_000));
  const messages = await page.records(1_000);
  assertEquals(valuesOf(messages), numbers(0, 1_000));
  assertEquals(messages.at(-1)!.next, { 0: "1000" });
  assertEquals(messages.reduce((sum, { leftOut }) => sum + leftOut, 0), 0);
});

Deno.test("live: a client that reconnects resumes at its offset in each partition", async () => {
  await using api = await start(2);
  const offsets: Record<string, string> = {};
  {
    await using page = await LiveClient.connect(api.node.broker.httpUrl!);
    page.send({ subscribe: "records:orders", from: "oldest" });
    Object.assign(offsets, (await page.next<LiveRecords>("records")).next);
    await produce(api, numbers(0, 3), 1);
    for (const { next } of await page.records(3)) Object.assign(offsets, next);
  }
  assertEquals(offsets, { 0: "0", 1: "3" });
  await produce(api, ["a"], 0);
  await produce(api, ["b"], 1);
  await using page = await LiveClient.connect(api.node.broker.httpUrl!);
  page.send({ subscribe: "records:orders", from: { offsets } });
  assertEquals(valuesOf(await page.records(2)).toSorted(), ["a", "b"]);
});

Deno.test("live: only matching records are sent, and deleted records are counted as skipped", async () => {
  await using api = await start();
  await produce(api, ['{"n":1}', '{"n":2}', '{"n":3}']);
  await (await api.node.connect()).request(DeleteRecords, 2, {
    topics: [{ name: "orders", partitions: [{ partitionIndex: 0, offset: 1 }] }],
    timeoutMs: 10_000,
  });
  await using page = await LiveClient.connect(api.node.broker.httpUrl!);
  page.send({
    subscribe: "records:orders",
    from: { offsets: { 0: "0" } },
    filter: { fields: ["$.n >= 3"] },
  });
  const messages = await page.records(1);
  assertEquals(valuesOf(messages), ['{"n":3}']);
  assertEquals(messages.reduce((sum, { leftOut }) => sum + leftOut, 0), 1);
});

Deno.test("live: a polled channel sends a full snapshot first, then only changes", async () => {
  await using api = await start();
  await using page = await LiveClient.connect(api.node.broker.httpUrl!);
  page.send({ subscribe: "topics", query: { sort: "name" } });
  const first = await page.next<LiveList<Topic>>("list");
  assertEquals(first.items.map(({ name, records }) => [name, records]), [["orders", 0]]);
  await produce(api, numbers(0, 5));
  let changed = first;
  await waitUntil(async () => {
    if (changed.items[0]?.records !== 5) changed = await page.next<LiveList<Topic>>("list");
    return changed.items[0]?.records === 5;
  }, "the list to show five records");
  await createTopic(await api.node.connect(), "payments");
  const added = await page.next<LiveList<Topic>>("list");
  assertEquals(added.items.some(({ name }) => name === "payments"), true);
  page.send({ unsubscribe: "topics" });
  page.send({ subscribe: "topic:orders" });
  const { changes } = await page.next<LiveChanges<TopicDetails>>("changes");
  assertEquals([changes.name, changes.partitionDetails?.[0].end], ["orders", "5"]);
  await produce(api, ["x"]);
  const later = await page.next<LiveChanges<TopicDetails>>("changes");
  assertEquals(later.changes.name, undefined);
});

Deno.test("live: invalid subscriptions are rejected with a reason", async () => {
  await using api = await start();
  await using page = await LiveClient.connect(api.node.broker.httpUrl!);
  const rejection = async (request: Parameters<LiveClient["send"]>[0]) => {
    page.send(request);
    const { channel, error } = await page.next<LiveError>("error").catch((error) =>
      JSON.parse(error.message)
    );
    return [channel, error.name, error.message];
  };
  const [, name, message] = await rejection("{");
  assertEquals(name, "INVALID_REQUEST");
  assert(message.includes("not valid JSON"), message);
  const [channel, unknown] = await rejection({ subscribe: "records:none" });
  assertEquals([channel, unknown], ["records:none", "UNKNOWN_TOPIC_OR_PARTITION"]);
  assertEquals((await rejection({ subscribe: "nothing" }))[1], "INVALID_REQUEST");
  const filter = { fields: ["n == 1"] };
  const [, , reason] = await rejection({ subscribe: "records:orders", filter });
  assert(reason.includes("must start with $"), reason);
  page.send({ subscribe: "records:orders" });
  await page.next("records");
  await (await api.node.connect()).request(DeleteTopics, 5, {
    topicNames: ["orders"],
    timeoutMs: 10_000,
  });
  const deleted = await page.next("error").catch((error) => JSON.parse(error.message));
  assertEquals(deleted.error.name, "UNKNOWN_TOPIC_OR_PARTITION");
});

Deno.test("live: the view role cannot subscribe to records", async () => {
  await using api = await start();
  await api.request("GET", "/me", undefined, "view");
  await using page = await LiveClient.connect(api.node.broker.httpUrl!);
  page.send({ subscribe: "records:orders", from: "oldest" });
  const denied = await page.next("error").catch((error) => JSON.parse(error.message));
  assertEquals(denied.error.name, "CLUSTER_AUTHORIZATION_FAILED");
});

Deno.test("live: connections are closed when the node shuts down", async () => {
  const api = await start();
  const page = await LiveClient.connect(api.node.broker.httpUrl!);
  page.send({ subscribe: "records:orders" });
  await page.next("records");
  await api[Symbol.asyncDispose]();
  assertEquals(await page.closed, 1001);
});

Deno.test("live: a pattern selects among small and large records, in order", async () => {
  await using api = await start();
  await using page = await LiveClient.connect(api.node.broker.httpUrl!);
  const padding = "a".repeat(100_000);
  await produce(api, [`${padding}c-17`, "c-18", `${padding}c-27`, "c-28", "c-19"]);
  page.send({ subscribe: "records:orders", from: "oldest", filter: { patterns: ["c-1[0-9]"] } });
  const records = (await page.records(3)).flatMap(({ items }) => items);
  assertEquals(records.map(({ offset }) => offset), ["0", "1", "4"]);
});
