import { produceBatch, RECORD_TIME_MS } from "../../tests/support/wire_records.ts";
import { createTopic, TestBroker } from "../../tests/support/test_broker.ts";
import { assertEquals, assertStringIncludes } from "../../lib/testing/assert.ts";
import { errorName } from "../../protocol/errors.ts";
import { IncrementalAlterConfigs } from "../../protocol/messages/44_incremental_alter_configs.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { buildBatch, type RecordInput } from "../../protocol/records/builder.ts";
import { Compression } from "../../protocol/records/compression/compression.ts";
import type { Candidate } from "./core/parsing.ts";
import { Registration } from "./core/registering.ts";
import { openSchemaValidator } from "./mount.ts";
import { Registry, sharedRegistry } from "./registry.ts";

const VALUE = "confluent.value.schema.validation";
const KEY = "confluent.key.schema.validation";
const VALUE_STRATEGY = "confluent.value.subject.name.strategy";
const strategy = (name: string) => `io.confluent.kafka.serializers.subject.${name}`;

const schema = (type: Candidate["type"], text: string): Candidate => ({
  type,
  text,
  references: [],
  metadata: null,
  ruleSet: null,
});
const record = (name: string) =>
  schema("AVRO", JSON.stringify({ type: "record", namespace: "shop", name, fields: [] }));

const register = async (registry: Registry, subject: string, candidate: Candidate) =>
  await registry.change(({ state, parser }) =>
    new Registration(state, parser).register(subject, candidate, { normalize: false, force: true })
  );

const payload = (id: number, ...data: number[]) => Uint8Array.of(0, 0, 0, 0, id, ...data);

async function start() {
  const node = await TestBroker.start({}, { openSchemaValidator });
  const client = await node.connect();
  const registry = sharedRegistry(node.broker.surface);
  /** The error's name, its message, and which records are to blame. */
  const produce = async (
    topic: string,
    records: readonly Partial<RecordInput>[],
    compression: typeof Compression[keyof typeof Compression] = Compression.NONE,
  ) => {
    const batch = buildBatch(records.map((each) => ({ timestamp: RECORD_TIME_MS, ...each })), {
      compression,
    });
    const { errorCode, errorMessage, recordErrors } = await produceBatch(client, topic, batch);
    return [
      errorName(errorCode),
      errorMessage ?? "",
      recordErrors.map(({ batchIndex }) => batchIndex),
    ] as const;
  };
  const takes = async (topic: string, ...records: Partial<RecordInput>[]) =>
    (await produce(topic, records))[0];
  return {
    ...{ node, client, registry, produce, takes },
    [Symbol.asyncDispose]: () => node[Symbol.asyncDispose](),
  };
}

Deno.test("validation: a topic takes values with ids of its own schemas only, and nulls", async () => {
  await using made = await start();
  const { client, registry, produce, takes } = made;
  await createTopic(client, "orders", { configs: { [VALUE]: "true" } });
  const { id } = await register(registry, "orders-value", record("Order"));
  const other = await register(registry, "payments-value", record("Payment"));
  assertEquals(await takes("orders", { value: payload(id, 7) }, { value: null }), "NONE");

  const text = new TextEncoder().encode("text");
  const bad = [{ value: payload(id) }, { value: text }, { value: payload(other.id) }];
  for (const compression of [Compression.NONE, Compression.ZSTD, Compression.SNAPPY]) {
    const [error, message, indexes] = await produce("orders", bad, compression);
    assertEquals([error, indexes], ["INVALID_RECORD", [1, 2]]);
    assertStringIncludes(message, "does not begin with the id of a schema");
  }
  const [, foreign] = await produce("orders", [{ value: payload(other.id) }]);
  assertStringIncludes(foreign, "id 2, which is not registered for the subject 'orders-value'");
  const [, unknown] = await produce("orders", [{ value: payload(99) }]);
  assertStringIncludes(unknown, "id 99, which is not registered");
  // Whoever does not ask for it gets everything.
  assertEquals(await takes("payments", { value: text }), "UNKNOWN_TOPIC_OR_PARTITION");
  await createTopic(client, "payments");
  assertEquals(await takes("payments", { value: text }), "NONE");
});

Deno.test("validation: it is switched on and off while the node runs, for keys by themselves", async () => {
  await using made = await start();
  const { client, registry, takes } = made;
  await createTopic(client, "orders");
  const text = { key: Uint8Array.of(1), value: Uint8Array.of(2) };
  assertEquals(await takes("orders", text), "NONE");
  const set = async (value: string) => {
    const configs = [{ name: KEY, configOperation: 0, value }];
    const { responses } = await client.request(IncrementalAlterConfigs, 1, {
      resources: [{ resourceType: 2, resourceName: "orders", configs }],
    });
    return errorName(responses[0].errorCode);
  };
  assertEquals(await set("perhaps"), "INVALID_CONFIG");
  assertEquals(await set("true"), "NONE");
  assertEquals(await takes("orders", text), "INVALID_RECORD");
  assertEquals(await takes("orders", { value: text.value }), "NONE");
  const { id } = await register(registry, "orders-key", schema("AVRO", '"string"'));
  assertEquals(await takes("orders", { key: payload(id), value: text.value }), "NONE");
  assertEquals(await set("false"), "NONE");
  assertEquals(await takes("orders", text), "NONE");
});

Deno.test("validation: what another node has just registered is waited for", async () => {
  await using made = await start();
  const { node: { broker }, client, registry, takes } = made;
  await createTopic(client, "orders", { configs: { [VALUE]: "true" } });
  await register(registry, "orders-value", record("First"));
  const { clock, pacer, logger } = broker.surface;
  const elsewhere = new Registry({
    ...{ clock, pacer, logger, replicationFactor: 1 },
    connect: () => broker.surface.ownClient("elsewhere"),
  });
  for (let i = 0; i < 20; i++) {
    const { id } = await register(elsewhere, "orders-value", record(`Order${i}`));
    assertEquals(await takes("orders", { value: payload(id) }), "NONE");
  }
  elsewhere.close();
});

Deno.test("validation: subjects may be named by the record, in all types of schemas", async () => {
  await using made = await start();
  const { client, registry, takes } = made;
  const make = (name: string, by: string) =>
    createTopic(client, name, { configs: { [VALUE]: "true", [VALUE_STRATEGY]: strategy(by) } });
  await make("all", "RecordNameStrategy");
  await make("one", "TopicRecordNameStrategy");
  const messages =
    'syntax = "proto3"; package shop; message A { int32 x = 1; } message B { A a = 1; }';
  const ids = [];
  for (
    const [subject, candidate] of [
      ["shop.Order", record("Order")],
      ["Bill", schema("JSON", '{"title":"Bill","type":"object"}')],
      ["shop.B", schema("PROTOBUF", messages)],
      ["one-shop.Item", record("Item")],
    ] as const
  ) ids.push((await register(registry, subject, candidate)).id);
  const [order, bill, message, item] = ids;
  for (let round = 0; round < 2; round++) { // What was found out is remembered.
    assertEquals(await takes("all", { value: payload(order) }, { value: payload(bill) }), "NONE");
    assertEquals(await takes("all", { value: payload(message, 2, 2) }), "NONE");
    assertEquals(await takes("all", { value: payload(message, 0) }), "INVALID_RECORD");
    assertEquals(await takes("all", { value: payload(item) }), "INVALID_RECORD");
    assertEquals(await takes("one", { value: payload(item) }), "NONE");
    assertEquals(await takes("one", { value: payload(order) }), "INVALID_RECORD");
  }
});

Deno.test("validation: a schema of Protobuf is judged once, and not for each of its records", async () => {
  await using made = await start();
  const { node: { broker }, registry } = made;
  const messages = 'syntax = "proto3"; message A { int32 x = 1; } message B { int32 x = 1; }';
  const { id } = await register(registry, "A", schema("PROTOBUF", messages));
  const validator = await openSchemaValidator(broker.surface);
  const rules = { key: null, value: "RecordNameStrategy" } as const;
  const batchOf = (...data: number[]) =>
    new BatchView(buildBatch([{ timestamp: RECORD_TIME_MS, value: payload(id, ...data) }]));
  const [first, second] = [batchOf(0, 8, 1), batchOf(2, 2, 8, 1)];
  assertEquals(validator.accepts(first, "t", rules), false);
  assertEquals(await validator.refusals(first, "t", rules), []);
  assertEquals(validator.accepts(first, "t", rules), true);
  assertEquals(validator.accepts(second, "t", rules), false);
  assertEquals((await validator.refusals(second, "t", rules)).length, 1);
});

Deno.test("validation: a schema may be named in a header, and is forgotten once it is deleted", async () => {
  await using made = await start();
  const { client, registry, takes } = made;
  await createTopic(client, "orders", { configs: { [VALUE]: "true" } });
  const { id } = await register(registry, "orders-value", record("Order"));
  const { guid } = (await registry.readAll(({ state }) => state.byId(id)))!;
  const name = new TextEncoder().encode("__value_schema_id");
  const marked = {
    value: Uint8Array.of(7),
    headers: [[name, Uint8Array.of(1, ...Uint8Array.fromHex(guid.replaceAll("-", "")))]],
  } as const;
  assertEquals(await takes("orders", marked), "NONE");
  assertEquals(await takes("orders", { value: payload(id) }), "NONE");
  await registry.change(() => ({
    changes: [{ kind: "SCHEMA", subject: "orders-value", version: 1, value: null }],
    answer: null,
  }));
  assertEquals(await takes("orders", marked), "INVALID_RECORD");
  assertEquals(await takes("orders", { value: payload(id) }), "INVALID_RECORD");
});

Deno.test("validation: without a registry such a topic takes nothing, and says what to do", async () => {
  await using node = await TestBroker.start();
  const client = await node.connect();
  await createTopic(client, "orders", { configs: { [VALUE]: "true" } });
  const batch = buildBatch([{ timestamp: RECORD_TIME_MS, value: payload(1) }]);
  const { errorCode, errorMessage } = await produceBatch(client, "orders", batch);
  assertEquals(errorName(errorCode), "INVALID_RECORD");
  assertStringIncludes(errorMessage!, "switch confluent.*.schema.validation of the topic off");
});
