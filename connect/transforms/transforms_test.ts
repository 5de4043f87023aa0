/** The behavior that deliberately differs from Java's, or that the random comparison cannot observe. */
import { assert, assertEquals, assertRejects, assertThrows } from "../../lib/testing/assert.ts";
import { LogRecorder } from "../../lib/testing/log_recorder.ts";
import { changeEvent, structOf } from "../../tests/support/connect/transforms/debezium_cases.ts";
import { createPlugin } from "../../tests/support/connect/transforms/outcomes.ts";
import type { RawConfig } from "../config/config_def.ts";
import { Decimal } from "../data/decimal.ts";
import { ConfigError, DataError } from "../data/errors.ts";
import type { ConnectRecord, SchemaAndValue } from "../data/record.ts";
import { decimalSchema, STRING, TIMESTAMP } from "../data/schema.ts";
import type { Struct, Value } from "../data/value.ts";
import { convertToString } from "../data/value_text.ts";

const ROW = structOf("Row", { id: [STRING, "7"], secret: [STRING, "hunter2"] });
const TOMBSTONE = { schema: null, value: null };

function recordOf({ schema, value }: SchemaAndValue): ConnectRecord {
  const unset = { partition: null, keySchema: null, key: null, timestamp: null, origin: null };
  return { ...unset, topic: "orders", valueSchema: schema, value, headers: [] };
}

const withSchema = (value: Struct): SchemaAndValue => ({ schema: value.schema, value });

async function applyAll(
  name: string,
  config: RawConfig,
  values: readonly SchemaAndValue[],
  logger?: LogRecorder,
): Promise<ConnectRecord[]> {
  const apply = await createPlugin(name, config, logger);
  return values.map((value) => apply(recordOf(value)) as ConnectRecord | null).filter((record) =>
    record !== null
  );
}

const textOf = ({ valueSchema, value }: ConnectRecord): string =>
  convertToString(valueSchema, value);

function outboxEvents(
  payloads: readonly string[],
  route = (_: number) => "Order",
): SchemaAndValue[] {
  const columns = (index: number) => ({
    id: [STRING, "1"],
    aggregatetype: [STRING, route(index)],
    aggregateid: [STRING, "7"],
    payload: [STRING, payloads[index]],
  } as const);
  return payloads.map((_, index) => changeEvent("c", structOf("outbox.Value", columns(index))));
}

Deno.test("transformations: records with the same schema share one derived schema", async () => {
  const event = changeEvent("c", ROW);
  const cases: [string, RawConfig, SchemaAndValue?][] = [
    ["Cast$Value", { spec: "id:int32" }],
    ["Flatten$Value", {}],
    ["HeaderFrom$Value", { fields: "id", headers: "id", operation: "move" }],
    ["HoistField$Value", { field: "row" }],
    ["InsertField$Value", { "topic.field": "topic" }],
    ["ReplaceField$Value", { exclude: "secret" }],
    ["SetSchemaMetadata$Value", { "schema.version": "2" }],
    ["TimestampConverter$Value", { "field": "id", "format": "d", "target.type": "Date" }],
    ["ValueToKey", { fields: "id" }],
    [
      "ExtractNewRecordState",
      { "delete.tombstone.handling.mode": "rewrite", "add.fields": "op" },
      event,
    ],
    ["ByLogicalTableRouter", { "topic.regex": ".*", "topic.replacement": "all" }, event],
    [
      "EventRouter",
      { "table.expand.json.payload": "true", "table.fields.additional.placement": "id:envelope" },
      outboxEvents(['{"a":[1]}'])[0],
    ],
  ];
  for (const [name, config, value = withSchema(ROW)] of cases) {
    const [first, second] = await applyAll(name, config, [value, value]);
    assert(first.valueSchema === second.valueSchema && first.keySchema === second.keySchema, name);
  }
});

Deno.test("transformations: an error names the field or pattern, but not the record's contents", async () => {
  const cases: [string, RawConfig, string][] = [
    ["Cast$Value", { spec: "secret:int32" }, "field secret"],
    [
      "TimestampConverter$Value",
      { "field": "secret", "format": "yyyy", "target.type": "unix" },
      "(yyyy)",
    ],
    ["TimestampRouter", {}, "Timestamp missing"],
  ];
  for (const [name, config, expected] of cases) {
    const apply = await createPlugin(name, config);
    const error = assertThrows(() => apply(recordOf(withSchema(ROW))), DataError, expected);
    assert(!error.message.includes("hunter2"), name);
  }
});

Deno.test("transformations: a config that can only fail is rejected with the key's name", async () => {
  const cases: [string, RawConfig, string][] = [
    ["RegexRouter", { regex: "(.*)", replacement: "$2" }, "replacement"],
    ["TimestampRouter", { "timestamp.format": "yyyy-qq" }, "timestamp.format"],
    ["TimestampConverter$Key", { "target.type": "Date", "format": "YYYY-MM-dd" }, "format"],
    ["EventRouter", { "route.topic.regex": "(.*)" }, "route.topic.replacement"],
    [
      "EventRouter",
      { "table.fields.additional.placement": "type:body" },
      "table.fields.additional.placement",
    ],
    ["ExtractNewRecordState", { "add.source.fields": "table" }, "add.source.fields"],
  ];
  for (const [name, config, key] of cases) {
    assertEquals((await assertRejects(() => createPlugin(name, config), ConfigError)).key, key);
  }
});

Deno.test("ReplaceField: blacklist and whitelist still remove fields", async () => {
  const configs: RawConfig[] = [{ blacklist: "secret" }, { whitelist: "id" }, {
    exclude: "secret",
    blacklist: "id",
  }];
  for (const config of configs) {
    assertEquals((await applyAll("ReplaceField$Value", config, [withSchema(ROW)])).map(textOf), [
      '{"id":"7"}',
    ]);
  }
});

Deno.test("ValueToKey: a key without a schema has the order of Java's HashMap", async () => {
  const [{ key }] = await applyAll("ValueToKey", { fields: "a,b,d" }, [{
    schema: null,
    value: new Map(),
  }]);
  // The hashes 97, 98 and 100 fall into the buckets 1, 2 and 0 of four.
  assertEquals([...(key as Map<Value, Value>).keys()], ["d", "a", "b"]);
});

Deno.test("Cast and MaskField: a logical type yields a value that matches its schema", async () => {
  const [cast] = await applyAll("Cast$Value", { spec: "string" }, [{
    schema: TIMESTAMP,
    value: 86_400_001n,
  }]);
  assertEquals([cast.valueSchema, cast.value], [STRING, "1970-01-02T00:00:00.001Z"]);
  const row = structOf("Row", { price: [decimalSchema(2), Decimal.parse("9.99")] });
  const masked = await applyAll("MaskField$Value", { fields: "price" }, [withSchema(row)]);
  assertEquals(masked.map(textOf), ['{"price":0.00}']);
});

Deno.test("ExtractNewRecordState: the removed keys apply as in Debezium 2, with a warning", async () => {
  const rewritten = '{"id":"7","secret":"hunter2","__deleted":"true"}';
  const cases: [RawConfig, string[]][] = [
    [{ "drop.tombstones": "true" }, []],
    [{ "drop.tombstones": "false" }, ["null"]],
    [{ "delete.handling.mode": "none" }, ["null"]],
    [{ "delete.handling.mode": "none", "drop.tombstones": "false" }, ["null", "null"]],
    [{ "delete.handling.mode": "rewrite" }, [rewritten]],
    [{ "delete.handling.mode": "rewrite", "drop.tombstones": "false" }, [rewritten, "null"]],
    [{ "delete.handling.mode": "rewrite", "delete.tombstone.handling.mode": "drop" }, []],
  ];
  for (const [config, expected] of cases) {
    const logger = new LogRecorder();
    const records = await applyAll("ExtractNewRecordState", config, [
      changeEvent("d", ROW),
      TOMBSTONE,
    ], logger);
    assertEquals(records.map(textOf), expected, JSON.stringify(config));
    assertEquals(logger.lines.map(({ level }) => level), ["warn"]);
  }
});

Deno.test("ExtractNewRecordState: a tombstone repeats the headers of its delete event, unless that was copied", async () => {
  const apply = await createPlugin("ExtractNewRecordState", {
    "delete.tombstone.handling.mode": "rewrite-with-tombstone",
    "add.headers": "op,table",
  });
  const deleteEvent = recordOf(changeEvent("d", ROW));
  const tombstoneHeaders = (event: ConnectRecord, tombstone: ConnectRecord) => {
    apply(event);
    return (apply(tombstone) as ConnectRecord).headers.map(({ key, value }) => `${key}=${value}`);
  };
  const tombstone = { ...recordOf(TOMBSTONE), deleteEvent };
  assertEquals(tombstoneHeaders(deleteEvent, tombstone), ["__op=d", "__table=orders", "__op=d"]);
  assertEquals(tombstoneHeaders({ ...deleteEvent }, tombstone), ["__op=d"]);
  assertEquals(tombstoneHeaders(deleteEvent, recordOf(TOMBSTONE)), ["__op=d"]);
});

Deno.test("ExtractNewRecordState: add.fields can add a struct", async () => {
  const [{ value }] = await applyAll("ExtractNewRecordState", { "add.fields": "before" }, [
    changeEvent("u", ROW),
  ]);
  assertEquals((value as Struct).get("__before"), ROW);
  assertEquals((value as Struct).schema.fields[2].schema, ROW.schema);
});

Deno.test("EventRouter: expanding a payload loses no fields", async () => {
  const config = { "table.expand.json.payload": "true", "field.name.adjustment.mode": "avro" };
  const events = outboxEvents([
    '{"a":[{"x":{"p":1}},{"x":{"q":2},"y":true}]}',
    '{"unit price":1,"1st":2}',
  ]);
  assertEquals((await applyAll("EventRouter", config, events)).map(textOf), [
    '{"a":[{"x":{"p":1,"q":null},"y":null},{"x":{"p":null,"q":2},"y":true}]}',
    '{"unit_price":1,"_1st":2}',
  ]);
});

Deno.test("EventRouter: a payload that cannot be expanded stays a string, with a warning", async () => {
  const logger = new LogRecorder();
  const payloads = ['{"a":[{"x":1},{"x":"hunter2"}]}', '{"a":1} hunter2', "[1]"];
  const records = await applyAll(
    "EventRouter",
    { "table.expand.json.payload": "true" },
    outboxEvents(payloads),
    logger,
  );
  assertEquals(records.map(({ value }) => value), payloads);
  assertEquals(logger.lines.length, payloads.length);
  assert(!JSON.stringify(logger.lines).includes("hunter2"));
});

Deno.test("EventRouter: each route has its own envelope schema name", async () => {
  const events = outboxEvents(["a", "b"], (index) => ["Order", "Customer"][index]);
  const records = await applyAll("EventRouter", {
    "table.fields.additional.placement": "id:envelope",
  }, events);
  assertEquals(records.map(({ valueSchema }) => valueSchema?.name), [
    "outbox.Order.Value",
    "outbox.Customer.Value",
  ]);
});
