import { createTopic } from "../../../../tests/support/test_broker.ts";
import { ClusterClient } from "../../../../client/cluster.ts";
import { LATEST, listOffset } from "../../../../client/consumer/reader.ts";
import { partitionForKey } from "../../../../client/producer/partitioner.ts";
import { fetchRecords } from "../../../../tests/support/fetch_records.ts";
import { assertEquals, assertMatch } from "../../../../lib/testing/assert.ts";
import { patchMethod } from "../../../../lib/testing/patches.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { RecordInput } from "../../../../protocol/records/builder.ts";
import { produceRecords } from "../../../../tests/support/topics.ts";
import { Records } from "../../api/records.ts";
import { ConsoleNode } from "../testing/console_node.ts";

const encode = (text: string) => new TextEncoder().encode(text);

async function start(topics: readonly string[], configs: Record<string, string> = {}) {
  const api = await ConsoleNode.start(configs);
  for (const topic of topics) {
    // The records of these tests have timestamps from 1970.
    await createTopic(await api.node.connect(), topic, { configs: { "retention.ms": "-1" } });
  }
  return api;
}

async function produce(api: ConsoleNode, topic: string, records: readonly RecordInput[]) {
  using client = api.client();
  await produceRecords(client, topic, records);
}

async function read(api: ConsoleNode, topic: string): Promise<RecordInput[]> {
  using client = api.client();
  const { records } = await fetchRecords(client, topic, 0, 0);
  return records.map(({ key, value, headers, timestamp }) => ({ key, value, headers, timestamp }));
}

/** Edge cases for spreadsheets, line-based parsers and JSON parsers. */
const RECORDS: readonly RecordInput[] = [
  { key: encode("c-17"), value: encode('{"id":9007199254740993}'), headers: [], timestamp: 1 },
  { key: null, value: encode('=1+1,"x"\r\ny\n'), headers: [], timestamp: 2 },
  { key: new Uint8Array([0, 255]), value: null, headers: [], timestamp: 3 },
  {
    key: encode("'-a"),
    value: encode(""),
    headers: [[encode("a"), encode("1")], [encode("b"), null], [encode("a"), new Uint8Array([0])]],
    timestamp: 4,
  },
  { key: null, value: encode("x".repeat(100_000)), headers: [], timestamp: 5 },
];

for (const [format, type] of [["jsonl", "application/jsonl"], ["csv", "text/csv"]]) {
  Deno.test(`export: a ${format} export can be imported without loss`, async () => {
    await using api = await start(["orders", "copy"]);
    await produce(api, "orders", RECORDS);
    const exported = await api.request("POST", `/topics/orders/export?format=${format}`, {});
    assertEquals(exported.headers.get("content-type")?.split(";")[0], type);
    const url = `${api.node.broker.httpUrl}/api/v1/topics/copy/import`;
    const headers = { "content-type": type };
    const response = await fetch(url, { method: "POST", body: exported.body, headers });
    const { written, problems } = await response.json();
    assertEquals([written, problems], [RECORDS.length, []]);
    assertEquals(await read(api, "copy"), RECORDS);
  });
}

Deno.test("import: invalid lines are reported and valid lines are written", async () => {
  await using api = await start(["orders"]);
  const lines = [
    '{"value":{"data":"a"}}',
    "{",
    '{"value":{"data":"b","truncated":true}}',
    '{"value":{"encoding":"hex","data":"0g"}}',
    '{"key":null,"value":null}',
  ];
  const url = `${api.node.broker.httpUrl}/api/v1/topics/orders/import`;
  const headers = { "content-type": "application/jsonl" };
  const response = await fetch(url, { method: "POST", body: lines.join("\n"), headers });
  const { written, refused, problems } = await response.json();
  assertEquals([written, refused], [2, 3]);
  assertEquals(problems.map(({ line }: { line: number }) => line), [2, 3, 4]);
  assertEquals((await read(api, "orders")).length, 2);
  assertEquals((await api.request("POST", "/topics/orders/import", {}, "read")).status, 403);
});

Deno.test("export: requires the configured role and does not reveal masked fields", async () => {
  await using api = await start(["orders"], {
    "takhin.export.role": "admin",
    "takhin.mask.fields": "email",
  });
  await produce(api, "orders", [{ value: encode('{"email":"a@b.c"}'), timestamp: 1 }]);
  assertEquals((await api.request("POST", "/topics/orders/export", {}, "write")).status, 403);
  const { body } = await api.request("POST", "/topics/orders/export", {});
  assertEquals(JSON.parse(body).value.data, '{"email":"***"}');
  const none = await api.request("POST", "/topics/orders/export", { text: "a@b.c" });
  assertEquals(none.body, "");
});

Deno.test("resend: dead letters are replayed to their original topics without the error headers", async () => {
  await using api = await start(["dead", "orders", "payments"]);
  const from = (topic: string): [Uint8Array, Uint8Array][] => [
    [encode("trace"), encode("7")],
    [encode("__connect.errors.topic"), encode(topic)],
    [encode("__connect.errors.exception.message"), encode("no")],
  ];
  const letter = (text: string, headers: RecordInput["headers"]) => ({
    key: null,
    value: encode(text),
    headers,
    timestamp: 1,
  });
  await produce(api, "dead", [
    letter("a", from("orders")),
    letter("b", from("payments")),
    letter("c", from("gone")),
    letter("stray", []),
  ]);
  const topics = [{ topic: "orders", records: 1 }, { topic: "payments", records: 1 }];
  const plan = await api.request("POST", "/topics/dead/resend?dryRun=true", {});
  assertEquals([plan.body.topics, plan.body.refused], [topics, 2]);
  assertEquals(await read(api, "orders"), []);
  const { body } = await api.request("POST", "/topics/dead/resend", {});
  assertEquals([body.topics, body.refused, body.next], [topics, 2, null]);
  assertEquals(await read(api, "orders"), [letter("a", [[encode("trace"), encode("7")]])]);
  const chosen = await api.request("POST", "/topics/dead/resend", {
    to: "payments",
    filter: { text: "stray" },
  });
  assertEquals(chosen.body.topics, [{ topic: "payments", records: 1 }]);
});

Deno.test("resend: a dead letter gets the current time only if retention would delete it", async () => {
  await using api = await start(["dead"]);
  await createTopic(await api.node.connect(), "orders");
  const startMs = Date.now();
  const [monthOld, dayOld] = [30, 1].map((days) => startMs - days * 24 * 60 * 60 * 1000);
  await produce(api, "dead", [{ timestamp: monthOld }, { timestamp: dayOld }]);
  await api.request("POST", "/topics/dead/resend", { to: "orders" });
  const [first, second] = await read(api, "orders");
  assertEquals([first.timestamp >= startMs, second.timestamp], [true, dayOld]);
});

Deno.test("resend: a dead letter returns to its original partition, if it returns to that topic", async () => {
  await using api = await start(["dead"]);
  for (const topic of ["orders", "other"]) {
    await createTopic(await api.node.connect(), topic, { partitions: 4 });
  }
  const key = encode("k");
  const hashed = partitionForKey(key, 4);
  const original = (hashed + 1) % 4;
  const letter = (prefix: string, partition: Uint8Array): RecordInput => ({
    key,
    headers: [[encode(`${prefix}topic`), encode("orders")], [
      encode(`${prefix}partition`),
      partition,
    ]],
    timestamp: Date.now(),
  });
  await produce(api, "dead", [
    letter("__connect.errors.", encode(`${original}`)),
    letter("__streams.errors.", encode(`${original}`)),
    letter("kafka_dlt-original-", Uint8Array.of(0, 0, 0, original)),
    letter("x-original-", Uint8Array.of(0, 0, 0, original)),
    letter("__connect.errors.", encode("4")),
  ]);
  await api.request("POST", "/topics/dead/resend", {});
  await api.request("POST", "/topics/dead/resend", { to: "other" });
  using client = api.client();
  const count = (topic: string, partition: number) => listOffset(client, topic, partition, LATEST);
  assertEquals(
    [await count("orders", original), await count("orders", hashed), await count("other", hashed)],
    [4, 1, 5],
  );
});

Deno.test("resend: a failure reports the records that were already written", async () => {
  await using api = await start(["dead", "orders"]);
  const letter = (topic: string): RecordInput => ({
    value: encode("x"),
    headers: [[encode("x-original-topic"), encode(topic)]],
    timestamp: 1,
  });
  await produce(api, "dead", [letter("orders"), letter("orders"), letter("full"), letter("full")]);
  await createTopic(await api.node.connect(), "full");
  const failTopic = patchMethod(
    ClusterClient,
    "sendToLeader",
    (send) =>
      function (topic: string, ...rest: never[]) {
        if (topic === "full") return Promise.reject(new KafkaError("POLICY_VIOLATION"));
        return Reflect.apply(send, this, [topic, ...rest]);
      },
  );
  using patches = new DisposableStack();
  patches.defer(failTopic());
  const { status, body } = await api.request("POST", "/topics/dead/resend", {});
  assertEquals(status, 409);
  assertMatch(body.error.message, /by this request: 2 to orders,/);
});

Deno.test("replay: a range and a filter select the same records as a search", async () => {
  await using api = await start(["dead", "target"]);
  const keyOf = (i: number) => Uint8Array.of(0, 0, 0, i);
  await produce(api, "dead", [0, 1, 2, 3].map((i) => ({ key: keyOf(i), timestamp: i })));
  const at = (offset: string) => ({ partition: 0, offset });
  const cases: [object, number[]][] = [
    [{ range: { offset: "2" } }, [2, 3]],
    [{ range: { from: 1, to: 3 } }, [1, 2]],
    [{ range: { records: [at("3"), at("0")] } }, [0, 3]],
    [{ range: { records: [at("0"), at("3")] }, from: { 0: "1" }, until: { 0: "4" } }, [3]],
    [{ range: { records: [{ partition: 5, offset: "0" }] } }, []],
    [{ filter: { key: "1" }, keyAs: "int32" }, [1]],
  ];
  let written = 0;
  for (const [request, expected] of cases) {
    const { body } = await api.request("POST", "/topics/dead/resend", { ...request, to: "target" });
    const keys = (await read(api, "target")).slice(written).map(({ key }) => key![3]);
    assertEquals([request, keys, body.next], [request, expected, null]);
    written += keys.length;
  }
});

Deno.test("export: number formats are imported as the same bytes", async () => {
  await using api = await start(["numbers", "jsonl", "csv"]);
  const records = [["fffffffffffffffe", "7fc00001"], ["01", "bdcccccd"]].map((pair) => {
    const [key, value] = pair.map((hex) => Uint8Array.fromHex(hex));
    return { key, value, headers: [], timestamp: 1 };
  });
  await produce(api, "numbers", records);
  const { body } = await api.request("GET", "/topics/numbers/records?keyAs=int64&valueAs=float32");
  assertEquals(
    Records.parse(body).items.map(({ key, value }) => [key?.encoding, key?.data, value?.data]),
    [["hex", "01", "-0.1"], ["int64", "-2", "NaN"]],
  );
  for (const format of ["jsonl", "csv"]) {
    const post = async (path: string, type: string, body: string) =>
      await (await fetch(`${api.node.broker.httpUrl}/api/v1${path}`, {
        method: "POST",
        headers: { "content-type": type },
        body,
      })).text();
    const request = JSON.stringify({ keyAs: "int64", valueAs: "float32" });
    const file = await post(`/topics/numbers/export?format=${format}`, "application/json", request);
    await post(`/topics/${format}/import`, "application/octet-stream", file);
    assertEquals(await read(api, format), records);
  }
});

Deno.test("export: a header counts the selected records that no longer exist", async () => {
  await using api = await start(["orders"]);
  await produce(api, "orders", [{ timestamp: 1 }, { timestamp: 2 }]);
  await api.request("DELETE", "/topics/orders/records");
  await produce(api, "orders", [{ timestamp: 3 }]);
  const exported = async (...offsets: string[]) => {
    const response = await fetch(`${api.node.broker.httpUrl}/api/v1/topics/orders/export`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ records: offsets.map((offset) => ({ partition: 0, offset })) }),
    });
    const lines = (await response.text()).split("\n").length - 1;
    return [response.status, lines, response.headers.get("takhin-omitted-records")];
  };
  assertEquals(await exported("2", "2"), [200, 1, null]);
  assertEquals(await exported("0", "1", "2"), [200, 1, "2"]);
  assertEquals(await exported("0"), [200, 0, "1"]);
});

Deno.test("replay: a pattern also selects among large records", async () => {
  await using api = await start(["dead", "target"]);
  const valueOf = (id: string) => new TextEncoder().encode("a".repeat(100_000) + id);
  await produce(api, "dead", ["c-17", "c-27"].map((id) => ({ value: valueOf(id), timestamp: 1 })));
  const request = { to: "target", filter: { patterns: ["c-1[0-9]"] } };
  const { body } = await api.request("POST", "/topics/dead/resend?dryRun=true", request);
  assertEquals(body.topics, [{ topic: "target", records: 1 }]);
});
