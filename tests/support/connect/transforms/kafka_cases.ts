/** Random cases for Kafka's transformations of fields and headers. */
import type { RawConfig } from "../../../../connect/config/config_def.ts";
import type { SchemaAndValue } from "../../../../connect/data/record.ts";
import { decimalSchema } from "../../../../connect/data/schema.ts";
import { FIELD_NAMES, type RandomData, type TransformCase } from "./random_data.ts";

export type CaseGenerator = (random: RandomData) => TransformCase;

const CAST_TYPES = ["int8", "int16", "INT32", "int64", "float32", "float64", "boolean", "string"];
const LITERALS = [
  "text",
  "42",
  "-1.5",
  "true",
  "null",
  "",
  "[1,2]",
  '{"a":1}',
  "2024-02-29",
  "1e2",
  '"q"',
];

/** `name` ends with `$` if the transformation has a `$Key` and a `$Value` class. */
export function kafkaCase(
  random: RandomData,
  name: string,
  config: RawConfig,
  part: () => SchemaAndValue = () => random.part(),
): TransformCase {
  const suffix = name.endsWith("$") ? random.pick(["Key", "Value"]) : "";
  const other = { schema: null, value: "other" };
  return {
    className: `org.apache.kafka.connect.transforms.${name}${suffix}`,
    config: {
      ...config,
      ...random.config({ "replace.null.with.default": ["false", "FALSE", "true"] }),
    },
    records: random.repeat(
      4,
      4,
      () => suffix === "Key" ? random.record(other, part()) : random.record(part()),
    ),
  };
}

function names(random: RandomData): string {
  if (random.chance(0.05)) return random.pick(["", "a,a", "a,,b", "a,"]);
  return [...new Set(random.repeat(1, 2, () => random.pick(FIELD_NAMES)))].join(" , ");
}

function castFields(random: RandomData): TransformCase {
  const spec = random.chance(0.05)
    ? random.pick(["", "a:bytes", "a:b:c", "int8,a:int8", "a:", "a:int8:", "struct"])
    : random.repeat(1, 2, () => `${random.pick(FIELD_NAMES)}: ${random.pick(CAST_TYPES)}`).join();
  return kafkaCase(random, "Cast$", { spec });
}

function castWhole(random: RandomData): TransformCase {
  random.hasLogicalTypes = false;
  return kafkaCase(random, "Cast$", { spec: random.pick(CAST_TYPES) }, () => {
    if (random.chance(0.4)) return { schema: null, value: random.schemaless(0) };
    const schema = random.schema(0);
    return { schema, value: random.value(schema) };
  });
}

function castDecimal(random: RandomData): TransformCase {
  return kafkaCase(random, "Cast$", { spec: `a:${random.pick(CAST_TYPES)}` }, () => {
    const fields = [{ name: "a", schema: decimalSchema(random.below(30) - 4) }];
    const schema = { type: "struct", optional: false, fields } as const;
    return { schema, value: random.present(schema) };
  });
}

function extractField(random: RandomData): TransformCase {
  const step = () =>
    random.pick(["a", "b", "c", "`a`", "`a.b`", "`x.y`", "`a", "`a\\`.b`", "`a`b`", ""]);
  const field = random.chance(0.5)
    ? random.pick(FIELD_NAMES)
    : random.repeat(1, 2, step).join(".") || "a";
  const syntax = random.config({ "field.syntax.version": ["V2", "v2", "V1"] }, 0.7);
  return kafkaCase(random, "ExtractField$", { field, ...syntax });
}

function headerFrom(random: RandomData): TransformCase {
  const fields = names(random);
  const headers = random.chance(0.9) ? fields.replaceAll("b", "h") : "h";
  return kafkaCase(random, "HeaderFrom$", {
    fields,
    headers,
    operation: random.pick(["move", "copy", "move", "MOVE"]),
  });
}

function insertField(random: RandomData): TransformCase {
  return kafkaCase(
    random,
    "InsertField$",
    random.config({
      "topic.field": ["topic", "topic!", "a"],
      "partition.field": ["partition", "partition?"],
      "offset.field": ["offset", "offset!"],
      "timestamp.field": ["time", "time?"],
      "static.field": ["static", "static!", "topic"],
      "static.value": ["x", "", " 5 "],
    }, 0.5),
  );
}

function replaceField(random: RandomData): TransformCase {
  return kafkaCase(
    random,
    "ReplaceField$",
    random.config({
      exclude: [names(random)],
      include: [names(random)],
      renames: ["a:x", "a:b,b:a", "id:key, c:d", "a", "a:x:", "a:x,a:y"],
    }, 0.5),
  );
}

function maskField(random: RandomData): TransformCase {
  const replacement = random.config({
    replacement: ["***", "7", "300", "-70000", "99999999999", ""],
  }, 0.5);
  return kafkaCase(random, "MaskField$", { fields: names(random), ...replacement });
}

function setSchemaMetadata(random: RandomData): TransformCase {
  const config = random.config({
    "schema.name": ["x.Y", ""],
    "schema.version": ["7", "-1", "0", "x"],
  }, 0.7);
  return kafkaCase(random, "SetSchemaMetadata$", config);
}

export const KAFKA_CASES: readonly CaseGenerator[] = [
  castFields,
  castWhole,
  castDecimal,
  extractField,
  headerFrom,
  insertField,
  replaceField,
  maskField,
  setSchemaMetadata,
  (random) => kafkaCase(random, "Flatten$", random.config({ delimiter: ["_", "", " - "] })),
  (random) => kafkaCase(random, "HoistField$", { field: random.pick(["line", "a.b", ""]) }),
  (random) => kafkaCase(random, "ValueToKey", { fields: names(random) }),
  (random) =>
    random.pick([
      () => kafkaCase(random, "DropHeaders", { headers: names(random) }),
      () =>
        kafkaCase(random, "InsertHeader", { header: "a", "value.literal": random.pick(LITERALS) }),
      () => kafkaCase(random, "Filter", {}),
      () => kafkaCase(random, "predicates.HasHeaderKey", { name: random.pick(["a", "b", ""]) }),
      () => kafkaCase(random, "predicates.RecordIsTombstone", {}),
    ])(),
];
