import { SecuredBroker } from "../../../../tests/support/secured_broker.ts";
import { createTopic } from "../../../../tests/support/test_broker.ts";
import { fetchBatches } from "../../../../client/consumer/fetch.ts";
import { assertEquals, assertMatch } from "../../../../lib/testing/assert.ts";
import type { RecordInput } from "../../../../protocol/records/builder.ts";
import { produceRecords } from "../../../../tests/support/topics.ts";
import { sharedSerdes } from "../../../registry/serdes.ts";
import { CONSOLE } from "../../mount.ts";
import { storedBatches } from "../../../../client/consumer/stored_records.ts";
import { ConsoleNode } from "../testing/console_node.ts";

const PATH = "/topics/t/records";
const PROTO = 'syntax = "proto3"; package shop; message Created { int32 id = 1; } ' +
  "message Cancelled { int32 id = 1; }";

const utf8 = (text: string) => new TextEncoder().encode(text);
const hex = (text: string) => Uint8Array.fromHex(text);
const source = (offset: number) => ({ partition: 0, offset: String(offset) });

async function start(configs: Record<string, string> = {}): Promise<ConsoleNode> {
  const api = await ConsoleNode.start(configs);
  await createTopic(await api.node.connect(), "t", { partitions: 1 });
  return api;
}

async function seed(api: ConsoleNode, ...records: Omit<RecordInput, "timestamp">[]) {
  using client = api.client();
  await produceRecords(client, "t", records.map((each) => ({ ...each, timestamp: Date.now() })), 0);
}

/** The records as a Kafka consumer receives them, in hex. */
async function stored(api: ConsoleNode) {
  using client = api.client();
  const fetched = await fetchBatches(client, "t", new Map([[0, 0]]), { maxWaitMs: 0 });
  return [...storedBatches(fetched.get(0)!, 0)].flatMap(({ records }) => records)
    .map(({ key, value, headers }) => ({
      key: key?.toHex() ?? null,
      value: value?.toHex() ?? null,
      headers: headers.map(([name, value]) => [name.toHex(), value?.toHex() ?? null]),
    }));
}

function produce(api: ConsoleNode, record: object, query = "") {
  return api.request("POST", PATH + query, { records: [record] }, "write");
}

async function assertRejected(api: ConsoleNode, record: object, field: string, reason: RegExp) {
  for (const query of ["?dryRun=true", ""]) {
    const { status, body } = await produce(api, record, query);
    assertEquals([status, body.error?.field], [409, `records.0.${field}`], JSON.stringify(body));
    assertMatch(body.error.message, reason);
  }
}

function register(api: ConsoleNode, type: "AVRO" | "PROTOBUF", text: string) {
  return sharedSerdes(api.node.broker.serviceHost).resolve({ subject: "t-value", type, text });
}

Deno.test("produce: fields omitted next to a source keep their original bytes", async () => {
  await using api = await start();
  await seed(api, {
    key: hex("ff00fe"),
    value: utf8("a\r\nb".repeat(30_000)),
    headers: [[hex("c328"), hex("80")], [utf8(""), null], [utf8("n"), utf8("")]],
  });
  assertEquals((await produce(api, { source: source(0) })).status, 201);
  const headers = [{ sourceIndex: 0, value: { data: "x" } }, { sourceIndex: 0, name: "y" }];
  await produce(api, { source: source(0), value: null, headers });
  const [original, copy, edited] = await stored(api);
  assertEquals(copy, original);
  assertEquals(edited, { key: "ff00fe", value: null, headers: [["c328", "78"], ["79", "80"]] });
  assertEquals((await produce(api, { source: source(9) })).status, 404);
  assertEquals((await produce(api, { key: { data: "k" } })).body.error.field, "records.0.value");

  const [shown] = (await api.request("GET", `${PATH}?from=oldest&keyAs=text`)).body.items;
  const again = (edit: object) => ({ source: source(0), ...edit });
  await assertRejected(api, again({ key: { data: `${shown.key.data}!` } }), "key", /U\+FFFD/);
  await assertRejected(
    api,
    again({ value: { data: shown.value.data } }),
    "value",
    /only the start/,
  );
  const renamed = again({ headers: [{ sourceIndex: 0, name: `${shown.headers[0].name}2` }] });
  await assertRejected(api, renamed, "headers.0.name", /U\+FFFD/);
  const missing = again({ headers: [{ sourceIndex: 3 }] });
  await assertRejected(api, missing, "headers.0.sourceIndex", /no header 3/);
});

Deno.test("produce: invalid text is rejected, not replaced", async () => {
  await using api = await start();
  const { id: schemaId } = await register(api, "AVRO", '"string"');
  const value = { data: "v" };
  await assertRejected(api, { value: { data: "a\ud83d" } }, "value", /lone surrogate U\+D83D/);
  const avro = { encoding: "schema", schemaId, data: '"\udc00"' };
  await assertRejected(api, { value: avro }, "value", /lone surrogate/);
  await assertRejected(api, { value: { ...avro, data: '"\\udc00"' } }, "value", /lone surrogate/);
  const headers = [{ name: "\udc00", value }];
  await assertRejected(api, { value, headers }, "headers.0.name", /lone surrogate/);
  const response = await fetch(`${api.node.broker.httpUrl}/api/v1${PATH}`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: Uint8Array.from('{"records":[{"value":{"data":"Zo\xeb"}}]}', (c) => c.charCodeAt(0)),
  });
  assertMatch((await response.json()).error.message, /not valid UTF-8/);
  assertEquals(await stored(api), []);
});

Deno.test("produce: masks are never written, and copying a record does not unmask it", async () => {
  await using api = await start({ "takhin.mask.fields": "t:email,origin:pan" });
  const value = utf8('{"email":"a@example.com","pan":"4111","n":1}');
  const origin = [utf8("kafka_dlt-original-topic"), utf8("origin")] as const;
  await seed(api, { value, headers: [origin, [utf8("email"), utf8("b@example.com")]] });
  const again = (edit: object) => ({ source: source(0), ...edit });
  const masked = { data: '{"email":"***","n":2}' };
  await assertRejected(api, { value: masked }, "value", /mask \*\*\*/);
  await assertRejected(api, again({ value: { data: '{"mail":"***x"}' } }), "value", /mask \*\*\*/);
  const headers = (...others: object[]) => again({ headers: [{ sourceIndex: 0 }, ...others] });
  await assertRejected(api, headers({ sourceIndex: 1, name: "x" }), "headers.1.name", /renamed/);
  const header = { sourceIndex: 1, value: { data: "***!" } };
  await assertRejected(api, headers(header), "headers.1.value", /mask \*\*\*/);
  await assertRejected(api, again({ headers: [] }), "headers", /masking/);
  const schemaId = { name: "__value_schema_id", value: { encoding: "hex", data: "0000000001" } };
  await assertRejected(api, headers(schemaId), "headers", /masking/);

  await produce(api, again({ key: { data: "k" } }));
  assertEquals((await produce(api, { value: { data: '{"stars":"***"}' } })).status, 201);
  const [original, copy] = await stored(api);
  assertEquals(copy, { ...original, key: "6b" });
});

Deno.test("produce: masked bytes are never compressed together with other data", async () => {
  await using api = await start({ "takhin.mask.fields": "t:pan" });
  const secret = utf8('{"pan":"4111111111111111"}');
  await seed(api, { value: secret }, { value: utf8("{}"), headers: [[utf8("pan"), secret]] });
  const statusOf = async (compression: string, ...records: object[]) => {
    const body = { compression, records };
    const dryRun = await api.request("POST", `${PATH}?dryRun=true`, body, "write");
    assertEquals((await api.request("POST", PATH, body, "write")).status, dryRun.status);
    return dryRun.status;
  };
  const guess = { data: '{"pan":"4111' };
  const copy = { source: source(0) };
  const mixed = [
    [{ ...copy, key: guess }],
    [{ ...copy, headers: [{ name: guess.data, value: null }] }],
    [copy, { value: guess }],
    [{ source: source(1), value: guess }],
    [{ source: source(1), value: guess, headers: [{ sourceIndex: 0 }] }],
  ];
  for (const records of mixed) {
    assertEquals([await statusOf("gzip", ...records), await statusOf("none", ...records)], [
      409,
      201,
    ]);
  }
  await api.request("PATCH", "/topics/t", { configs: { "compression.type": "gzip" } });
  for (const records of mixed) assertEquals(await statusOf("none", ...records), 409);
  assertEquals(await statusOf("gzip", { ...copy, headers: [] }), 201);
  assertEquals(await statusOf("gzip", { ...copy, value: { data: '{"pan":"1"}' } }), 201);
});

Deno.test("produce: selects the Protobuf message, and the location of the schema ID", async () => {
  await using api = await start();
  const { id: schemaId, guid } = await register(api, "PROTOBUF", PROTO);
  const { body } = await api.request("GET", `/schemas/${schemaId}/messages`, undefined, "view");
  assertEquals(body.messages, ["shop.Created", "shop.Cancelled"]);
  const value = { encoding: "schema", schemaId, data: '{"id":7}' };
  const cancelled = { ...value, message: "shop.Cancelled" };
  await produce(api, { value: cancelled });
  await produce(api, { value: { ...cancelled, schemaIdIn: "header" } });
  await produce(api, { source: source(1), key: { data: "k" } });
  await produce(api, { source: source(1), value: { ...value, data: '{"id":8}' } });
  const header = [utf8("__value_schema_id").toHex(), `01${guid.replaceAll("-", "")}0202`];
  assertEquals(await stored(api), [
    { key: null, value: "000000000102020807", headers: [] },
    { key: null, value: "0807", headers: [header] },
    { key: "6b", value: "0807", headers: [header] },
    { key: null, value: "000000000102020808", headers: [] },
  ]);
  const headers = [{ name: "__value_schema_id", value: { encoding: "hex", data: header[1] } }];
  await assertRejected(api, { value, headers }, "headers", /override the schema/);

  await seed(api, { value: hex("00000000010008071001") }); // Field 2 is not in the schema.
  const dropsData = async (offset: number) =>
    (await produce(api, { source: source(offset), value }, "?dryRun=true"))
      .body.previews[0].value.dropsData;
  assertEquals([await dropsData(1), await dropsData(4)], [false, true]);
});

Deno.test("produce: a dry run reports size, partition and schema, and writes nothing", async () => {
  await using api = await start();
  const { id } = await register(api, "AVRO", '"long"');
  const value = { encoding: "schema", schemaId: id, data: "1" };
  const { body } = await produce(api, { key: { data: "ab" }, value }, "?dryRun=true");
  const part = { isOriginal: false, dropsData: false };
  assertEquals(body, {
    records: [],
    previews: [{
      partition: 0,
      key: { ...part, size: 2, schema: null },
      value: { ...part, size: 6, schema: { id, type: "AVRO", subject: "t-value" } },
      headerNames: [],
    }],
  });
  assertEquals(await stored(api), []);
  await assertRejected(api, { value: { ...value, data: '"x"' } }, "value", /64-bit integer/);

  const configs = { "cleanup.policy": "compact", "max.message.bytes": "200" };
  await api.request("PATCH", "/topics/t", { configs });
  const errorOf = async (record: object) => (await produce(api, record, "?dryRun=true")).body.error;
  assertEquals((await errorOf({ value })).field, "records.0.key");
  const large = { key: { data: "k" }, value: { data: "x".repeat(200) } };
  assertEquals((await errorOf(large)).name, "MESSAGE_TOO_LARGE");
  assertMatch((await errorOf(large)).message, /append to t-0 is \d+ bytes .* value of 200 /);
  assertMatch((await errorOf({ value })).message, /cannot accept message without key/);
});

Deno.test("download: returns the complete key or value as an attachment", async () => {
  await using api = await start({
    "takhin.mask.fields": "t:email",
    "takhin.mask.exempt.role": "admin",
  });
  const { id: schemaId } = await register(api, "AVRO", '"string"');
  const page = `<html>${"é".repeat(100_000)}`;
  await seed(api, { key: utf8('{"email":"a@example.com"}'), value: utf8(page) });
  await produce(api, { value: { encoding: "schema", schemaId, data: '"hi"' } });
  const get = (path: string, role: "view" | "read" | "admin") =>
    api.request("GET", `${PATH}/0/${path}`, undefined, role);

  const { body, headers } = await get("0/value", "read");
  assertEquals(body, page);
  assertEquals(
    ["content-type", "content-disposition", "x-content-type-options"].map((n) => headers.get(n)),
    ["application/octet-stream", 'attachment; filename="t-0-0-value.bin"', "nosniff"],
  );
  assertEquals((await get("1/value", "admin")).body, "\0\0\0\0\x01\x04hi");
  assertEquals((await get("1/value?decoded=true", "admin")).body, '"hi"');
  const masked = await get("0/key?decoded=true", "read");
  assertEquals(masked.body, '{"email":"***"}');
  assertMatch(masked.headers.get("content-disposition")!, /key\.masked\.json"/);
  assertEquals((await get("0/key", "read")).status, 403);
  assertEquals((await get("1/value", "read")).status, 403);
  assertEquals((await get("0/value", "view")).status, 403);
  assertEquals((await get("1/key", "admin")).status, 404);
});

Deno.test("produce: a dry run requires Write; a source and a download require Read", async () => {
  await using secured = await SecuredBroker.start({}, {
    httpAddress: "127.0.0.1:0",
    mounts: [CONSOLE],
  });
  await createTopic(secured.admin, "t");
  await secured.allow({ user: "alice", operation: "READ" }, { user: "bob", operation: "WRITE" });
  const statusOf = async (user: string, suffix: string, record?: object) => {
    const response = await fetch(`${secured.node.broker.httpUrl}/api/v1${PATH}${suffix}`, {
      method: record === undefined ? "GET" : "POST",
      headers: {
        authorization: `Basic ${btoa(`${user}:${user}-secret`)}`,
        "content-type": "application/json",
      },
      body: record && JSON.stringify({ records: [record] }),
    });
    await response.body?.cancel();
    return response.status;
  };
  const record = { value: { data: "v" } };
  assertEquals(await statusOf("bob", "", record), 201);
  assertEquals(await statusOf("bob", "?dryRun=true", record), 201);
  assertEquals(await statusOf("alice", "?dryRun=true", record), 403);
  assertEquals(await statusOf("bob", "", { source: source(0) }), 403);
  assertEquals(await statusOf("bob", "/0/0/value"), 403);
  assertEquals(await statusOf("alice", "/0/0/value"), 200);
});
