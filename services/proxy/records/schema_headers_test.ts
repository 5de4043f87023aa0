import { produceBatch, RECORD_TIME_MS } from "../../../tests/support/wire_records.ts";
import { assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { buildBatch, type RecordInput } from "../../../protocol/records/builder.ts";
import { sharedSerdes } from "../../registry/serdes.ts";
import { ProxyNode } from "../testing/proxy_node.ts";

const V2 = "application/vnd.kafka.v2+json";
const encoder = new TextEncoder();

/** A schema, a value, its payload, and the message indexes that follow the ID. */
const CASES = [
  ["AVRO", '{"type":"record","name":"C","fields":[{"name":"n","type":"int"}]}', { n: 7 }, "0e", ""],
  ["AVRO", '"bytes"', "", "", ""],
  ["JSON", '{"type":"integer"}', 7, "37", ""],
  ["PROTOBUF", 'syntax = "proto3"; message C { int32 n = 1; }', { n: 7 }, "0807", "00"],
] as const;

async function consume(proxy: ProxyNode, topic: string, format: string) {
  const settings = {
    format,
    "auto.offset.reset": "earliest",
    "fetch.min.bytes": 0,
    "consumer.request.timeout.ms": 60_000,
  };
  const { base_uri } =
    (await proxy.request("POST", "/consumers/g", { type: V2, body: settings })).body;
  const body = { partitions: [{ topic, partition: 0 }] };
  await proxy.request("POST", `${base_uri}/assignments`, { type: V2, body });
  return await proxy.request("GET", `${base_uri}/records`, {
    accept: `application/vnd.kafka.${format}.v2+json`,
  });
}

async function write(proxy: ProxyNode, topic: string, ...records: Partial<RecordInput>[]) {
  await proxy.createTopic(topic);
  const batch = buildBatch(records.map((record) => ({ ...record, timestamp: RECORD_TIME_MS })));
  assertEquals((await produceBatch(await proxy.node.connect(), topic, batch)).errorCode, 0);
}

Deno.test("proxy: consumers read keys and values whose schema ID or GUID is in a header", async () => {
  await using proxy = await ProxyNode.start();
  const serdes = sharedSerdes(proxy.node.broker.serviceHost);
  for (const [i, [type, text, value, hex, indexes]] of CASES.entries()) {
    const topic = `t${i}`;
    const { id, guid } = await serdes.resolve({ subject: `${topic}-value`, type, text });
    const byId = Uint8Array.fromHex(`00${id.toString(16).padStart(8, "0")}${indexes}`);
    const byGuid = Uint8Array.fromHex(`01${guid.replaceAll("-", "")}${indexes}`);
    const [bare, prefixed] = [hex, byId.toHex() + hex].map((each) => Uint8Array.fromHex(each));
    const keyHeader = [encoder.encode("__key_schema_id"), byId] as const;
    const valueHeader = [encoder.encode("__value_schema_id"), byGuid] as const;
    await write(
      proxy,
      topic,
      { key: bare, value: bare, headers: [keyHeader, valueHeader] },
      { key: prefixed, value: bare, headers: [valueHeader] },
      { key: bare, value: prefixed, headers: [keyHeader] },
    );
    const { body } = await consume(
      proxy,
      topic,
      type === "JSON" ? "jsonschema" : type.toLowerCase(),
    );
    assertEquals(
      body,
      [0, 1, 2].map((offset) => ({ topic, key: value, value, partition: 0, offset })),
    );
  }
});

Deno.test("proxy: a produced record with a schema ID header gets the GUID there, and no prefix", async () => {
  await using proxy = await ProxyNode.start();
  for (const [i, [type, schema, data, hex]] of CASES.entries()) {
    const topic = `t${i}`;
    await proxy.createTopic(topic);
    const part = { type: type === "JSON" ? "JSONSCHEMA" : type, schema, data };
    const headers = [{ name: "__key_schema_id" }, { name: "__value_schema_id", value: "AAAAAGM=" }];
    const { body } = await proxy.request("POST", `${proxy.cluster}/topics/${topic}/records`, {
      body: { key: part, value: part, headers },
    });
    assertEquals([body.key.size, body.value.size], [hex.length / 2, hex.length / 2]);
    // An empty record alone does not reach fetch.min.bytes.
    if (hex === "") continue;
    const [record] = (await consume(proxy, topic, part.type.toLowerCase())).body;
    assertEquals([record.key, record.value], [data, data]);
  }
});

Deno.test("proxy: a consumer reports why a record cannot be decoded", async () => {
  await using proxy = await ProxyNode.start();
  const text = 'syntax = "proto3"; import "google/protobuf/any.proto"; ' +
    "message M { google.protobuf.Any any = 1; }";
  await sharedSerdes(proxy.node.broker.serviceHost).resolve({
    subject: "s",
    type: "PROTOBUF",
    text,
  });
  const reasons = [
    ["7b7d", "has no schema ID"],
    ["000000006300", "schema ID 99, which is not registered"],
    [`0000000001000a0a0a08${encoder.encode("a/b.Lost").toHex()}`, "b.Lost"],
  ];
  for (const [i, [hex, reason]] of reasons.entries()) {
    await write(proxy, `t${i}`, { value: Uint8Array.fromHex(hex) });
    const { status, body } = await consume(proxy, `t${i}`, "protobuf");
    assertEquals([status, body.error_code], [408, 40801]);
    assertStringIncludes(body.message, reason);
  }
});
