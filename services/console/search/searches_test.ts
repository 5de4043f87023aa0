import { createTopic } from "../../../tests/support/test_broker.ts";
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import type { RecordInput } from "../../../protocol/records/builder.ts";
import { produceRecords } from "../../../tests/support/topics.ts";
import { sharedSerdes } from "../../registry/serdes.ts";
import { Search, type SearchRequest } from "../api/searches.ts";
import { ConsoleNode } from "../http/testing/console_node.ts";
import { LoopDeadline, waitFor } from "../../../lib/testing/wait.ts";

const encode = (text: string) => new TextEncoder().encode(text);

async function start(partitions: number, configs: Record<string, string> = {}) {
  // The records have timestamps from 1970, so retention would delete them during a slow test.
  const api = await ConsoleNode.start({ "log.retention.ms": "-1", ...configs });
  await createTopic(await api.node.connect(), "orders", { partitions });
  return api;
}

type TestRecord = Partial<RecordInput> & { readonly text?: string; readonly partition?: number };

async function produce(api: ConsoleNode, records: Iterable<TestRecord>): Promise<void> {
  using client = api.client();
  const encoded = Iterator.from(records).map(({ text, ...record }) => ({
    timestamp: 1_000,
    value: text === undefined ? null : encode(text),
    ...record,
  }));
  await produceRecords(client, "orders", encoded);
}

/** Runs a search until it completes or pauses. */
async function search(api: ConsoleNode, request: SearchRequest): Promise<Search> {
  const started = await api.request("POST", "/topics/orders/searches", request);
  assertEquals([started.status, started.body.error?.message], [201, undefined]);
  return await waitUntilInactive(api, started.body.id);
}

async function waitUntilInactive(api: ConsoleNode, id: string): Promise<Search> {
  return await waitFor(
    async () => {
      const { body } = await api.request("GET", `/searches/${id}`);
      const state = Search.parse(body);
      if (state.state !== "waiting" && state.state !== "running") return state;
    },
    `search ${id} to end`,
    { intervalMs: 20 },
  );
}

const textsOf = ({ items }: Search) => items.map(({ value }) => value?.data);

Deno.test("search: scans all partitions and merges the matches by timestamp", async () => {
  await using api = await start(3);
  const records = Array.from({ length: 30_000 }, (_, i) => ({
    text: `{"n":${i},"fill":"${"x".repeat(50)}"}`,
    partition: i % 3,
    timestamp: 1_000 + i,
  }));
  await produce(api, records);
  const fields = ["$.n >= 100", "$.n < 200"];
  const newest = await search(api, { fields });
  const all = records.slice(100, 200).map(({ text }) => text);
  assertEquals(textsOf(newest), all.toReversed());
  assertEquals([newest.state, newest.found, newest.searchedRecords >= 30_000], ["done", 100, true]);
  assert(newest.searchedBytes > 30_000 * 50 && newest.totalBytes === newest.searchedBytes);
  assertEquals(textsOf(await search(api, { fields, order: "oldest" })), all);
  const single = await search(api, { fields, order: "offset", partitions: [2] });
  assertEquals(textsOf(single), all.filter((_, i) => (i + 100) % 3 === 2));
});

Deno.test("search: pauses at the match limit and resumes where it stopped", async () => {
  await using api = await start(2);
  const records = Array.from({ length: 2_000 }, (_, i) => ({
    text: String(i),
    partition: i % 2,
    timestamp: i,
  }));
  await produce(api, records);
  const first = await search(api, { limit: 700 });
  assertEquals([first.state, first.pausedBy, first.found, first.next], [
    "paused",
    "matches",
    700,
    500,
  ]);
  const texts = textsOf(first);
  const deadline = new LoopDeadline("all results");
  for (let { id, next } = first, found = 0; found < 2_000;) {
    deadline.check();
    const { body } = await api.request("GET", `/searches/${id}?after=${next}`);
    texts.push(...textsOf(body));
    ({ next, found } = body);
    if (next < found || body.state === "done") continue;
    await api.request("POST", `/searches/${id}/continue`);
    const state = await waitUntilInactive(api, id);
    found = Math.min(found, state.found);
  }
  const { body } = await api.request("GET", `/searches/${first.id}?after=${texts.length}`);
  texts.push(...textsOf(body));
  assertEquals(texts, records.map(({ text }) => text).toReversed());
});

Deno.test("search: filters by time, key, header and tombstone, and finds out-of-order records", async () => {
  await using api = await start(1);
  await produce(api, [
    { text: "a", timestamp: 10 },
    { text: "b", timestamp: 30, key: encode("k") },
    { text: "c", timestamp: 20, headers: [[encode("trace"), encode("1")]] },
    { timestamp: 40, key: encode("k") },
    { text: "late", timestamp: 15 },
  ]);
  const found = async (request: SearchRequest) =>
    textsOf(await search(api, { order: "offset", ...request }));
  assertEquals(await found({ from: 15, to: 30 }), ["c", "late"]);
  assertEquals(await found({ key: "k" }), ["b", undefined]);
  assertEquals(await found({ key: "k", tombstones: false }), ["b"]);
  assertEquals(await found({ headers: [{ name: "trace", value: "1" }] }), ["c"]);
  assertEquals(await found({ text: "at" }), ["late"]);
  const started = await api.request("POST", "/topics/orders/searches", { fields: ["n == 1"] });
  assertEquals([started.status, started.body.error.name], [409, "INVALID_REQUEST"]);
  assertEquals((await api.request("POST", "/topics/orders/searches", {}, "view")).status, 403);
  assertEquals((await api.request("GET", "/searches/none")).status, 404);
});

Deno.test("search: records with a schema are matched by their decoded content", async () => {
  await using api = await start(1, { "takhin.mask.fields": "email" });
  const registry = sharedSerdes(api.node.broker.serviceHost);
  const text = JSON.stringify({
    type: "record",
    name: "Order",
    fields: [{ name: "id", type: "long" }, { name: "email", type: "string" }],
  });
  const schema = await registry.resolve({ subject: "orders-value", type: "AVRO", text });
  const value = (id: string) => registry.encode(schema, `{"id":${id},"email":"a@b.c"}`);
  await produce(api, [
    { value: value("9007199254740992") },
    { value: value("9007199254740993") },
    { text: "plain" },
  ]);
  const { items } = await search(api, { fields: ["$.id == 9007199254740993"] });
  assertEquals(items.map(({ value }) => [value?.encoding, value?.data, value?.schema?.id]), [
    ["schema", '{"id":9007199254740993,"email":"***"}', schema.id],
  ]);
  assertEquals((await search(api, { text: "a@b.c" })).found, 0);
  assertEquals(textsOf(await search(api, { text: "plain" })), ["plain"]);
});

Deno.test("search: a start offset or a selection limits the matches and the bytes read", async () => {
  await using api = await start(2);
  const fill = "x".repeat(1_000);
  await produce(
    api,
    Array.from({ length: 8_000 }, (_, i) => ({ text: fill, partition: i % 2, timestamp: i })),
  );
  const positionsOf = ({ items }: Search) =>
    items.map((each) => `${each.partition}-${each.offset}`);
  const late = await search(api, { text: "x", partitions: [0], offset: "3998", order: "oldest" });
  assertEquals(positionsOf(late), ["0-3998", "0-3999"]);
  assertEquals(positionsOf(await search(api, { offset: "9000" })), []);

  const records = ["3999", "0", "2", "9000"].map((offset) => ({ partition: 1, offset }));
  for (const order of ["oldest", "newest"] as const) {
    const found = await search(api, { records, order });
    const expected = ["1-0", "1-2", "1-3999"];
    assertEquals(positionsOf(found), order === "oldest" ? expected : expected.reverse());
    assert(found.searchedRecords < 3_000, `${found.searchedRecords} records were read`);
  }
});

Deno.test("search: conditions match optional Avro fields, in searches and in exports", async () => {
  await using api = await start(1);
  const registry = sharedSerdes(api.node.broker.serviceHost);
  const row = {
    type: "record",
    name: "shop.items.Value",
    fields: [{ name: "id", type: "int" }, { name: "note", type: ["null", "string"] }],
  };
  const fields = [{ name: "after", type: ["null", row] }];
  const text = JSON.stringify({ type: "record", name: "Envelope", fields });
  const schema = await registry.resolve({ subject: "orders-value", type: "AVRO", text });
  const rows = [{ string: "gift" }, null, { string: "gift" }, { string: "sale" }]
    .map((note, id) => ({ [row.name]: { id, note } }));
  await produce(
    api,
    [...rows, null].map((after) => ({ value: registry.encode(schema, JSON.stringify({ after })) })),
  );
  const cases: [condition: string, offsets: number[]][] = [
    ["$.after.id == 3", [3]],
    ['$.after.note == "gift"', [0, 2]],
    ['$.after["shop.items.Value"].id == 3', [3]],
  ];
  for (const [condition, expected] of cases) {
    const filter = { fields: [condition] };
    const { items } = await search(api, { ...filter, order: "offset" });
    assertEquals(items.map(({ offset }) => Number(offset)), expected, condition);
    const { body } = await api.request("POST", "/topics/orders/export?format=jsonl", filter);
    const lines: string[] = body.trim().split("\n");
    assertEquals(lines.map((line) => Number(JSON.parse(line).offset)), expected, condition);
  }
});
