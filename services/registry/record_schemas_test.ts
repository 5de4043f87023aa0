import type { BatchJob, OnJobDone } from "../../broker/produce/pool/batch_job.ts";
import { ThreadExecutor } from "../../broker/produce/pool/thread_executor.ts";
import { patchMethod } from "../../lib/testing/patches.ts";
import { runToCompletion } from "../../lib/async/steps.ts";
import { produceBatch, RECORD_TIME_MS } from "../../tests/support/wire_records.ts";
import { createTopic, TestBroker } from "../../tests/support/test_broker.ts";
import { assertEquals, assertStringIncludes } from "../../lib/testing/assert.ts";
import { Listeners } from "../../lib/async/listeners.ts";
import { errorName } from "../../protocol/errors.ts";
import { IncrementalAlterConfigs } from "../../protocol/messages/44_incremental_alter_configs.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { buildBatch, type RecordInput } from "../../protocol/records/builder.ts";
import type { ScanBatch } from "../../protocol/records/schema_validator.ts";
import { Compression } from "../../protocol/records/compression/compression.ts";
import type { SchemaSource } from "../host.ts";
import type { Candidate } from "./core/parsing.ts";
import { Registration } from "./core/registering.ts";
import { openSchemaValidator } from "./mount.ts";
import { Registry, sharedRegistry } from "./registry.ts";
import { RegistrySchemaLookup } from "./schema_lookup.ts";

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

/** Connects a validator directly to `registry`, and counts its lookups. */
function sourceOf(registry: Registry): SchemaSource & { lookups: number } {
  const onSchemaValidity: SchemaSource["onSchemaValidity"] = new Listeners();
  const lookup = new RegistrySchemaLookup(registry, (...event) => onSchemaValidity.emit(...event));
  return {
    lookups: 0,
    onSchemaValidity,
    onSchemasLost: new Listeners(),
    checkSchemas(queries) {
      this.lookups++;
      return lookup.check(queries);
    },
  };
}

async function start() {
  const node = await TestBroker.start({}, {
    openSchemaValidator: () => openSchemaValidator(sourceOf(registry)),
  });
  const client = await node.connect();
  const registry: Registry = sharedRegistry(node.broker.serviceHost);
  /** Returns the error name, the error message and the indexes of the rejected records. */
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
  const produceResult = async (topic: string, ...records: Partial<RecordInput>[]) =>
    (await produce(topic, records))[0];
  return {
    node,
    client,
    registry,
    produce,
    produceResult,
    [Symbol.asyncDispose]: () => node[Symbol.asyncDispose](),
  };
}

const scanOf = (batch: BatchView): ScanBatch => (pass) => runToCompletion(pass(batch));

Deno.test("schema validation: a topic accepts only null values and schema IDs of its subject", async () => {
  await using fixture = await start();
  const { client, registry, produce, produceResult } = fixture;
  await createTopic(client, "orders", { configs: { [VALUE]: "true" } });
  const { id } = await register(registry, "orders-value", record("Order"));
  const other = await register(registry, "payments-value", record("Payment"));
  assertEquals(await produceResult("orders", { value: payload(id, 7) }, { value: null }), "NONE");

  const text = new TextEncoder().encode("text");
  const bad = [{ value: payload(id) }, { value: text }, { value: payload(other.id) }];
  for (const compression of [Compression.NONE, Compression.ZSTD, Compression.SNAPPY]) {
    const [error, message, indexes] = await produce("orders", bad, compression);
    assertEquals([error, indexes], ["INVALID_RECORD", [1, 2]]);
    assertStringIncludes(message, "does not start with a schema ID");
  }
  const [, wrongSubject] = await produce("orders", [{ value: payload(other.id) }]);
  assertStringIncludes(wrongSubject, "ID 2, which is not registered under subject 'orders-value'");
  const [, unknown] = await produce("orders", [{ value: payload(99) }]);
  assertStringIncludes(unknown, "ID 99, which is not registered");
  // A topic without validation accepts any value.
  assertEquals(await produceResult("payments", { value: text }), "UNKNOWN_TOPIC_OR_PARTITION");
  await createTopic(client, "payments");
  assertEquals(await produceResult("payments", { value: text }), "NONE");
});

Deno.test("schema validation: key validation can be enabled and disabled at runtime, independently of values", async () => {
  await using fixture = await start();
  const { client, registry, produceResult } = fixture;
  await createTopic(client, "orders");
  const text = { key: Uint8Array.of(1), value: Uint8Array.of(2) };
  assertEquals(await produceResult("orders", text), "NONE");
  const set = async (value: string) => {
    const configs = [{ name: KEY, configOperation: 0, value }];
    const { responses } = await client.request(IncrementalAlterConfigs, 1, {
      resources: [{ resourceType: 2, resourceName: "orders", configs }],
    });
    return errorName(responses[0].errorCode);
  };
  assertEquals(await set("perhaps"), "INVALID_CONFIG");
  assertEquals(await set("true"), "NONE");
  assertEquals(await produceResult("orders", text), "INVALID_RECORD");
  assertEquals(await produceResult("orders", { value: text.value }), "NONE");
  const { id } = await register(registry, "orders-key", schema("AVRO", '"string"'));
  assertEquals(await produceResult("orders", { key: payload(id), value: text.value }), "NONE");
  assertEquals(await set("false"), "NONE");
  assertEquals(await produceResult("orders", text), "NONE");
});

Deno.test("schema validation: a schema that another node has just registered is accepted", async () => {
  await using fixture = await start();
  const { node: { broker }, client, registry, produceResult } = fixture;
  await createTopic(client, "orders", { configs: { [VALUE]: "true" } });
  await register(registry, "orders-value", record("First"));
  const { clock, scheduler, logger } = broker.serviceHost;
  const otherRegistry = new Registry({
    clock,
    scheduler,
    logger,
    replicationFactor: () => 1,
    connect: () => broker.serviceHost.internalClient("elsewhere"),
  });
  for (let i = 0; i < 20; i++) {
    const { id } = await register(otherRegistry, "orders-value", record(`Order${i}`));
    assertEquals(await produceResult("orders", { value: payload(id) }), "NONE");
  }
  otherRegistry.close();
});

Deno.test("schema validation: record name strategies work for all schema types", async () => {
  await using fixture = await start();
  const { client, registry, produceResult } = fixture;
  const create = (name: string, strategyName: string) =>
    createTopic(client, name, {
      configs: { [VALUE]: "true", [VALUE_STRATEGY]: strategy(strategyName) },
    });
  await create("all", "RecordNameStrategy");
  await create("one", "TopicRecordNameStrategy");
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
  for (let round = 0; round < 2; round++) { // The second round uses cached results.
    assertEquals(
      await produceResult("all", { value: payload(order) }, { value: payload(bill) }),
      "NONE",
    );
    assertEquals(await produceResult("all", { value: payload(message, 2, 2) }), "NONE");
    assertEquals(await produceResult("all", { value: payload(message, 0) }), "INVALID_RECORD");
    assertEquals(await produceResult("all", { value: payload(item) }), "INVALID_RECORD");
    assertEquals(await produceResult("one", { value: payload(item) }), "NONE");
    assertEquals(await produceResult("one", { value: payload(order) }), "INVALID_RECORD");
  }
});

Deno.test("schema validation: the result for a Protobuf schema's first message is cached", async () => {
  await using fixture = await start();
  const { registry } = fixture;
  const messages = 'syntax = "proto3"; message A { int32 x = 1; } message B { int32 x = 1; }';
  const { id } = await register(registry, "A", schema("PROTOBUF", messages));
  const validator = await openSchemaValidator(sourceOf(registry));
  const rules = { key: null, value: "RecordNameStrategy" } as const;
  const batchOf = (...data: number[]) =>
    new BatchView(buildBatch([{ timestamp: RECORD_TIME_MS, value: payload(id, ...data) }]));
  const first = batchOf(0, 8, 1);
  const second = batchOf(2, 2, 8, 1);
  assertEquals(validator.accepts(first, "t", rules), false);
  assertEquals(await validator.rejections(scanOf(first), "t", rules), []);
  assertEquals(validator.accepts(first, "t", rules), true);
  assertEquals(validator.accepts(second, "t", rules), false);
  assertEquals((await validator.rejections(scanOf(second), "t", rules)).length, 1);
});

Deno.test("schema validation: valid messages stay cached when other schemas are registered", async () => {
  await using fixture = await start();
  const { registry } = fixture;
  const messages = 'syntax = "proto3"; message A { int32 x = 1; } message B { int32 x = 1; }';
  const { id } = await register(registry, "B", schema("PROTOBUF", messages));
  const order = (await register(registry, "shop.Order", record("Order"))).id;
  const source = sourceOf(registry);
  const validator = await openSchemaValidator(source);
  const rules = { key: null, value: "RecordNameStrategy" } as const;
  const batchOf = (...values: Uint8Array[]) =>
    new BatchView(buildBatch(values.map((value) => ({ timestamp: RECORD_TIME_MS, value }))));
  const valid = [payload(id, 2, 2, 8, 1), payload(order, 4, 1), payload(order, 6, 7)];
  const rejected = await validator.rejections(
    scanOf(batchOf(...valid, payload(id, 0))),
    "t",
    rules,
  );
  assertEquals([rejected.map(({ batchIndex }) => batchIndex), source.lookups], [[3], 2]);
  await register(registry, "shop.Item", record("Item"));
  assertEquals(validator.accepts(batchOf(...valid, payload(id, 2, 2, 8, 9)), "t", rules), true);
  assertEquals(validator.accepts(batchOf(payload(id, 0)), "t", rules), false);
  source.onSchemasLost.emit();
  assertEquals(validator.accepts(batchOf(...valid), "t", rules), false);
});

Deno.test("schema validation: a GUID in a header is accepted until the schema is deleted", async () => {
  await using fixture = await start();
  const { client, registry, produceResult } = fixture;
  await createTopic(client, "orders", { configs: { [VALUE]: "true" } });
  const { id } = await register(registry, "orders-value", record("Order"));
  const { guid } = (await registry.readLatest(({ state }) => state.byId(id)))!;
  const name = new TextEncoder().encode("__value_schema_id");
  const marked = {
    value: Uint8Array.of(7),
    headers: [[name, Uint8Array.of(1, ...Uint8Array.fromHex(guid.replaceAll("-", "")))]],
  } as const;
  assertEquals(await produceResult("orders", marked), "NONE");
  assertEquals(await produceResult("orders", { value: payload(id) }), "NONE");
  await registry.change(() => ({
    changes: [{ kind: "SCHEMA", subject: "orders-value", version: 1, value: null }],
    response: null,
  }));
  assertEquals(await produceResult("orders", marked), "INVALID_RECORD");
  assertEquals(await produceResult("orders", { value: payload(id) }), "INVALID_RECORD");
});

Deno.test("schema validation: without a registry, records are rejected with an actionable error", async () => {
  await using node = await TestBroker.start();
  const client = await node.connect();
  await createTopic(client, "orders", { configs: { [VALUE]: "true" } });
  const batch = buildBatch([{ timestamp: RECORD_TIME_MS, value: payload(1) }]);
  const { errorCode, errorMessage } = await produceBatch(client, "orders", batch);
  assertEquals(errorName(errorCode), "INVALID_RECORD");
  assertStringIncludes(errorMessage!, "disable confluent.*.schema.validation for the topic");
});

Deno.test("schema validation: a batch that expands greatly is not decompressed in one step", async () => {
  await using fixture = await start();
  const { client, registry, produce } = fixture;
  const { id } = await register(registry, "big-value", record("Order"));
  await createTopic(client, "big", { configs: { "confluent.value.schema.validation": "true" } });
  const value = new Uint8Array(4096);
  value.set(payload(id));
  const valid = Array.from({ length: 1000 }, () => ({ value }));
  let reads = 0;
  const undo = patchMethod(
    ThreadExecutor,
    "run",
    (run) =>
      function (job: BatchJob, onDone: OnJobDone) {
        if (job.config === null) reads++;
        run.call(this, job, onDone);
      },
  )();
  try {
    assertEquals((await produce("big", [{ value }], Compression.ZSTD))[0], "NONE");
    assertEquals((await produce("big", valid, Compression.ZSTD))[0], "NONE");
    const [error, , indexes] = await produce(
      "big",
      [...valid, { value: payload(99) }],
      Compression.ZSTD,
    );
    // The batch with the unknown ID is read before and after its lookup.
    assertEquals([error, indexes, reads], ["INVALID_RECORD", [1000], 3]);
  } finally {
    undo();
  }
});
