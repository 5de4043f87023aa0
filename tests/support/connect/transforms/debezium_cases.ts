/** Random cases for Debezium's transformations. */
import type { RawConfig } from "../../../../connect/config/config_def.ts";
import type { ConnectRecord, SchemaAndValue } from "../../../../connect/data/record.ts";
import {
  OPTIONAL_STRING,
  type Schema,
  STRING,
  type StructSchema,
} from "../../../../connect/data/schema.ts";
import { Struct, type Value } from "../../../../connect/data/value.ts";
import type { CaseGenerator } from "./kafka_cases.ts";
import { FIELD_NAMES, type RandomData, type TransformCase } from "./random_data.ts";

const INT32: Schema = { type: "int32", optional: true };
const INT64: Schema = { type: "int64", optional: true };

const REFERENCES = [
  ...[
    "op",
    "op:operation",
    "ts_ms",
    "source.ts_ms",
    "table",
    "lsn:position",
    "snapshot",
    "missing",
  ],
  ...["id", "transaction.total_order", "after.a", "before.b:old", "source.op"],
];
const PLACEMENTS = [
  ...[
    "type:header",
    "type: HEADER :kind",
    "type:envelope",
    "version:envelope:v",
    "version:partition",
  ],
  ...["type:partition", "missing:header", "missing:envelope"],
];

/** Builds a struct from the schema and value of each field. */
export function structOf(
  name: string,
  fields: Readonly<Record<string, readonly [Schema, Value]>>,
): Struct {
  const entries = Object.entries(fields);
  return new Struct(
    {
      type: "struct",
      optional: true,
      name,
      fields: entries.map(([name, [schema]]) => ({ name, schema })),
    },
    entries.map(([, [, value]]) => value),
  );
}

export function changeEvent(op: string, row: Struct, hasTransaction = false): SchemaAndValue {
  const source = structOf("io.debezium.connector.postgresql.Source", {
    connector: [STRING, "postgresql"],
    ts_ms: [{ type: "int64", optional: false }, 1_700_000_000_000n],
    snapshot: [{
      ...OPTIONAL_STRING,
      name: "io.debezium.data.Enum",
      version: 1,
      defaultValue: "false",
    }, null],
    table: [STRING, "orders"],
    lsn: [INT64, 42n],
  });
  const transaction = structOf("event.block", { id: [STRING, "7:42"], total_order: [INT64, 1n] });
  const value = structOf("db.public.orders.Envelope", {
    before: [row.schema, op === "d" || op === "u" ? row : null],
    after: [row.schema, op === "d" || op === "t" ? null : row],
    source: [source.schema, source],
    transaction: [transaction.schema, hasTransaction ? transaction : null],
    op: [STRING, op],
    ts_ms: [INT64, 1_700_000_000_123n],
  });
  return { schema: value.schema, value };
}

/** The columns are primitive, because Debezium loses the schema of a struct or map that it adds. */
function randomRow(random: RandomData, name: string): Struct {
  const schema: StructSchema = { ...random.structSchema(0), optional: true, name };
  return random.present(schema) as Struct;
}

function randomRecord(random: RandomData, row: Struct): ConnectRecord {
  const key = randomRow(random, "db.public.orders.Key");
  const value = random.chance(0.85)
    ? changeEvent(random.pick([..."cccrrudd", "t"]), row, random.chance(0.5))
    : random.pick([{ schema: null, value: null }, { schema: key.schema, value: key }]);
  return random.record(
    value,
    random.chance(0.9) ? { schema: key.schema, value: key } : { schema: null, value: null },
  );
}

function debeziumCase(
  random: RandomData,
  name: string,
  config: RawConfig,
  record: () => ConnectRecord,
): TransformCase {
  return {
    className: `io.debezium.transforms.${name}`,
    config,
    records: random.repeat(4, 4, record),
  };
}

function newRecordState(random: RandomData): TransformCase {
  const mode = random.pick([
    "drop",
    "tombstone",
    "rewrite",
    "REWRITE-WITH-TOMBSTONE",
    "delete-to-tombstone",
    "",
  ]);
  const config = {
    ...(mode !== "" && { "delete.tombstone.handling.mode": mode }),
    ...random.config({
      "add.fields": [random.some(REFERENCES, 0.3).join(", ")],
      "add.headers": [random.some(REFERENCES, 0.3).join()],
      "add.fields.prefix": ["", "meta_"],
      "add.headers.prefix": ["", "h."],
      "drop.fields.from.key": ["true"],
      "drop.fields.keep.schema.compatible": ["false"],
      "replace.null.with.default": ["false"],
    }, 0.5),
    ...random.config({ "route.by.field": ["route"] }, 0.3),
    // Debezium fails if it has to drop fields from a tombstone.
    ...(mode !== "delete-to-tombstone" &&
      random.config({ "drop.fields.header.name": ["unchanged"] })),
  };
  return debeziumCase(random, "ExtractNewRecordState", config, () => {
    const { schema, values } = randomRow(random, "db.public.orders.Value");
    const fields = [...schema.fields, { name: "route", schema: OPTIONAL_STRING }];
    const record = randomRecord(
      random,
      new Struct({ ...schema, fields }, [...values, random.pick(["eu", " ", null])]),
    );
    const names = random.some([...FIELD_NAMES, "__op"]);
    const header = {
      key: "unchanged",
      schema: { type: "array", optional: true, items: STRING },
      value: names,
    } as const;
    return { ...record, headers: [...record.headers, header] };
  });
}

/** The objects in an array have the same shape, because Debezium merges others in a random order. */
function jsonText(random: RandomData, depth: number): string {
  if (depth === 0 || random.chance(0.3)) {
    return random.pick([
      "null",
      "true",
      '"é"',
      "1",
      "-0",
      "1.0",
      "2e3",
      "2147483648",
      "[]",
      "{}",
      "[null]",
      "[1,2.5]",
      "[1,null]",
      "[[1],[]]",
    ]);
  }
  if (random.chance(0.3)) {
    return `[${Array(1 + random.below(2)).fill(jsonText(random, depth - 1))}]`;
  }
  return `{${
    random.some(["b", "a", "10", "2", "a"], 0.5).map((name) =>
      `"${name}": ${jsonText(random, depth - 1)}`
    )
  }}`;
}

function outboxRow(random: RandomData): Struct {
  const [timeType, units] = random.pick([["Timestamp", 1n], ["MicroTimestamp", 1000n], [
    "NanoTimestamp",
    10n ** 6n,
  ], ["MicroTime", 1n]]);
  return structOf("db.public.outbox.Value", {
    id: [{ ...STRING, name: "io.debezium.data.Uuid" }, "1-2"],
    aggregatetype: [
      OPTIONAL_STRING,
      random.chance(0.05) ? null : random.pick(["Order", "a.b", "x\ny"]),
    ],
    aggregateid: random.pick([[STRING, "7"], [INT64, 7n], [INT64, null]]),
    type: [{ ...OPTIONAL_STRING, defaultValue: "none" }, random.pick(["Created", null])],
    payload: [
      { ...OPTIONAL_STRING, name: "io.debezium.data.Json" },
      random.chance(0.8)
        ? jsonText(random, 3)
        : random.pick([null, "", " ", "{", ' {"a":1}', '{"a":99999999999999999999}']),
    ],
    version: [INT32, random.pick([1, 2, null])],
    created: [
      { ...INT64, name: `io.debezium.time.${timeType}` },
      random.pick([1_600_000_000_000n * units + 999n, null]),
    ],
  });
}

function eventRouter(random: RandomData): TransformCase {
  const config = {
    ...random.config({
      "table.expand.json.payload": ["true"],
      "table.json.payload.null.behavior": ["optional_bytes"],
      "table.json.payload.empty.array.behavior": ["optional_string"],
      "table.fields.additional.placement": [
        random.repeat(1, 2, () => random.pick(PLACEMENTS)).join(),
      ],
      "table.field.additional.missing": ["ignore"],
    }, 0.6),
    ...random.config({
      "table.field.event.id": ["type", "version"],
      "table.field.event.key": ["id", "type", "missing"],
      "table.field.event.payload": ["type", "version"],
      "table.field.event.timestamp": ["created", "created", "id"],
      "table.field.event.schema.version": ["version"],
      "table.op.invalid.behavior": ["error", "FATAL"],
      "route.by.field": ["type", "version"],
      "route.topic.regex": ["(?<routedByValue>[A-Z]).*"],
      "route.topic.replacement": ["events", "${routedByValue}.events"],
      "route.tombstone.on.empty.payload": ["true"],
    }, 0.2),
  };
  // Debezium's router fails on a sink's record unless it gets a partition.
  const record = () => ({ ...randomRecord(random, outboxRow(random)), origin: null });
  return debeziumCase(random, "outbox.EventRouter", config, record);
}

function logicalRouter(random: RandomData): TransformCase {
  const config = {
    "topic.regex": random.pick(["(.*)\\.(.*)\\.(.*)", "(.*)"]),
    "topic.replacement": random.pick(["$1.all", "1é_$1-ā", ".x"]),
    ...random.config({
      "key.enforce.uniqueness": ["false"],
      "key.field.name": ["shard", "a"],
      "key.field.regex": ["db\\.(\\w+)\\..*"],
      "schema.name.adjustment.mode": ["avro", "avro_unicode"],
    }),
    ...random.config({ "key.field.replacement": ["$1"] }, 0.8),
  };
  const name = random.pick(["ByLogicalTableRouter", "ToLogicalTopicRouter"]);
  return debeziumCase(
    random,
    name,
    config,
    () => randomRecord(random, randomRow(random, "db.public.orders.Value")),
  );
}

export const DEBEZIUM_CASES: readonly CaseGenerator[] = [
  newRecordState,
  newRecordState,
  eventRouter,
  eventRouter,
  logicalRouter,
];
