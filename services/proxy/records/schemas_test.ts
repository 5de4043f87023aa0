import { assertEquals, assertMatch } from "../../../lib/testing/assert.ts";
import { ProxyNode } from "../testing/proxy_node.ts";

const AVRO = "application/vnd.kafka.avro.v2+json";
const V2 = "application/vnd.kafka.v2+json";
/** Makes a poll wait for the first records, however long they take, and then return immediately. */
const WAIT_FOR_RECORDS = { "fetch.min.bytes": 0, "consumer.request.timeout.ms": 60_000 };
const PERSON =
  '{"type":"record","name":"Person","namespace":"a.b","fields":[{"name":"id","type":"long"}]}';

Deno.test("proxy v2: produces Avro records with an inline schema or a schema ID", async () => {
  await using proxy = await ProxyNode.start();
  await proxy.createTopic("t");
  const produce = (body: unknown) => proxy.request("POST", "/topics/t", { type: AVRO, body });
  const first = await produce({
    key_schema: '"string"',
    value_schema: PERSON,
    records: [{ key: "k", value: { id: 1 } }],
  });
  assertEquals([first.status, first.body.offsets], [200, [
    { partition: 0, offset: 0, error_code: null, error: null },
  ]]);
  const { key_schema_id, value_schema_id } = first.body;
  const byId = await produce(
    `{"value_schema_id":${value_schema_id},"records":[{"value":{"id":9007199254740993}}]}`,
  );
  assertEquals([byId.status, byId.body.key_schema_id], [200, null]);
  assertEquals(typeof key_schema_id, "number");

  const missing = await produce({ records: [{ value: 1 }] });
  assertEquals([missing.status, missing.body.error_code], [422, 42202]);
  const mismatch = await produce({ value_schema_id, records: [{ value: { id: "one" } }] });
  assertEquals(mismatch.status, 400);
  const invalid = await produce({ value_schema: '{"type":"nothing"}', records: [{ value: 1 }] });
  assertEquals([invalid.status, invalid.body.error_code], [422, 42205]);
  const unknown = await produce({ value_schema_id: 99, records: [{ value: 1 }] });
  assertEquals([unknown.status, unknown.body.error_code], [422, 42207]);

  const settings = {
    name: "c",
    format: "avro",
    "auto.offset.reset": "earliest",
    ...WAIT_FOR_RECORDS,
  };
  await proxy.request("POST", "/consumers/g", { type: V2, body: settings });
  const consumer = "/consumers/g/instances/c";
  await proxy.request("POST", `${consumer}/assignments`, {
    type: V2,
    body: { partitions: [{ topic: "t", partition: 0 }] },
  });
  const read = await proxy.request("GET", `${consumer}/records`, { accept: AVRO });
  assertEquals(read.status, 200);
  assertEquals(
    read.body.map(({ key, value }: Record<string, unknown>) => [key, value]),
    [["k", { id: 1 }], [null, { id: Number("9007199254740993") }]],
  );
});

Deno.test("proxy v3: selects a schema by text, ID, version or subject", async () => {
  await using proxy = await ProxyNode.start();
  await proxy.createTopic("t");
  const produce = async (value: unknown) =>
    (await proxy.request("POST", `${proxy.cluster}/topics/t/records`, { body: { value } })).body;
  const data = { id: 1 };
  const first = await produce({ type: "AVRO", schema: PERSON, data });
  const { schema_id } = first.value;
  const expected = { type: "AVRO", subject: "t-value", schema_id, schema_version: 1, size: 6 };
  assertEquals(first.value, expected);
  assertEquals((await produce({ schema_id, data })).value, expected);
  assertEquals((await produce({ schema_version: 1, data })).value, expected);
  assertEquals((await produce({ data })).value, expected);
  assertEquals((await produce({ subject: "t-value", schema_version: 1, data })).value, expected);

  const subjectOf = async (subject_name_strategy: string) =>
    (await produce({ type: "AVRO", subject_name_strategy, schema: PERSON, data })).value.subject;
  assertEquals(await subjectOf("RECORD_NAME"), "a.b.Person");
  assertEquals(await subjectOf("TOPIC_RECORD_NAME"), "t-a.b.Person");

  const invalid = await produce({ type: "AVRO", schema: "nothing", data });
  assertMatch(invalid.message, /42205 : Invalid schema/);
  assertEquals((await produce({ schema_id, data: { id: true } })).error_code, 400);
  assertEquals((await produce({ schema_version: 7, data })).error_code, 400);
  assertEquals((await produce({ subject: "none", data })).error_code, 422);
});

Deno.test("proxy: v2 and v3 produce records with JSON Schema and Protobuf", async () => {
  await using proxy = await ProxyNode.start();
  const schemas = {
    jsonschema: '{"type":"object","title":"P","properties":{"id":{"type":"integer"}}}',
    protobuf: 'syntax = "proto3"; package a; message P { int32 id = 1; }',
  };
  for (const [format, schema] of Object.entries(schemas)) {
    const topic = `t-${format}`;
    await proxy.createTopic(topic);
    const type = `application/vnd.kafka.${format}.v2+json`;
    const v2 = await proxy.request("POST", `/topics/${topic}`, {
      type,
      body: { value_schema: schema, records: [{ value: { id: 1 } }] },
    });
    assertEquals([v2.status, v2.body.offsets[0].offset], [200, 0]);
    const v3 = await proxy.request("POST", `${proxy.cluster}/topics/${topic}/records`, {
      body: {
        value: {
          type: format.toUpperCase(),
          subject_name_strategy: "RECORD_NAME",
          schema,
          data: { id: 2 },
        },
      },
    });
    assertEquals(v3.body.value.subject, format === "protobuf" ? "a.P" : "P");

    await proxy.request("POST", "/consumers/g", {
      type: V2,
      body: { name: format, format, ...WAIT_FOR_RECORDS },
    });
    const consumer = `/consumers/g/instances/${format}`;
    const partitions = [{ topic, partition: 0 }];
    await proxy.request("POST", `${consumer}/assignments`, { type: V2, body: { partitions } });
    await proxy.request("POST", `${consumer}/positions/beginning`, {
      type: V2,
      body: { partitions },
    });
    const read = await proxy.request("GET", `${consumer}/records`, { accept: type });
    assertEquals(read.body.map(({ value }: { value: unknown }) => value), [{ id: 1 }, { id: 2 }]);
  }
});

Deno.test("proxy: a record with an invalid key and an invalid value is rejected without an unhandled rejection", async () => {
  await using proxy = await ProxyNode.start();
  await proxy.createTopic("t");
  const v2 = await proxy.request("POST", "/topics/t", {
    type: AVRO,
    body: { key_schema: '"int"', records: [{ key: "one", value: 1 }] },
  });
  assertEquals([v2.status, v2.body.error_code], [400, 400]);
  const key = { type: "AVRO", schema: '"int"', data: "one" };
  for (const value of [{ type: "BINARY", data: 1 }, key]) {
    const path = `${proxy.cluster}/topics/t/records`;
    assertEquals(
      (await proxy.request("POST", path, { body: { key, value } })).body.error_code,
      400,
    );
  }
});

Deno.test("the proxy ignores unknown Avro fields, as Confluent's does", async () => {
  await using proxy = await ProxyNode.start();
  await proxy.createTopic("t");
  const schema = '{"type":"record","name":"R","fields":[{"name":"a","type":"int"}]}';
  const { body } = await proxy.request("POST", `${proxy.cluster}/topics/t/records`, {
    body: { value: { type: "AVRO", schema, data: { a: 1, b: 2 } } },
  });
  assertEquals(body.value.size, 6);
});

Deno.test("the proxy adds JSON Schema defaults only for drafts 4 to 7", async () => {
  await using proxy = await ProxyNode.start();
  const sizes = { "draft-07/schema#": '{"unit":"EUR"}'.length, "draft/2020-12/schema": 2 };
  for (const [draft, size] of Object.entries(sizes)) {
    await proxy.createTopic(`t${size}`);
    const schema = JSON.stringify({
      $schema: `http://json-schema.org/${draft}`,
      properties: { unit: { default: "EUR" } },
    });
    const { body } = await proxy.request("POST", `${proxy.cluster}/topics/t${size}/records`, {
      body: { value: { type: "JSONSCHEMA", schema, data: {} } },
    });
    assertEquals(body.value.size, 5 + size);
  }
});
