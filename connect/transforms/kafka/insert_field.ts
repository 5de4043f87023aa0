/** InsertField, which adds fields with a record's metadata or a constant. */
import { key, type Parsed } from "../../config/config_def.ts";
import { ConfigError, DataError } from "../../data/errors.ts";
import type { ConnectRecord } from "../../data/record.ts";
import {
  type Field,
  type Schema,
  STRING,
  type StructSchema,
  TIMESTAMP,
} from "../../data/schema.ts";
import type { Value } from "../../data/value.ts";
import { NULL_DEFAULT_CONFIG, partTransformation } from "../definition.ts";
import {
  checkedStruct,
  fieldValues,
  inheritedMetadata,
  perSchema,
  requireMap,
  requireStruct,
  structSchema,
} from "../structs.ts";

const PURPOSE = "field insertion";

function fieldKey(content: string) {
  const doc = `Name of a field for ${content}. The suffix \`!\` makes the field required.`;
  return key.string({ doc, default: null });
}

const CONFIG = {
  "topic.field": fieldKey("the topic"),
  "partition.field": fieldKey("the partition"),
  "offset.field": fieldKey("the offset (sink connectors only)"),
  "timestamp.field": fieldKey("the record's timestamp"),
  "static.field": fieldKey("`static.value`"),
  "static.value": key.string({ doc: "String to put in `static.field`.", default: null }),
  ...NULL_DEFAULT_CONFIG,
};

interface Insertion extends Field {
  read(record: ConnectRecord): Value;
}

function offsetOf({ origin }: ConnectRecord): bigint {
  if (origin !== null) return BigInt(origin.offset);
  throw new DataError(`Only SinkRecord supported for [${PURPOSE}]; remove offset.field`);
}

function insertion(spec: string | null, schema: Schema, read: Insertion["read"]): Insertion[] {
  if (spec === null) return [];
  const name = spec.replace(/[?!]$/, "");
  return [{ name, schema: { ...schema, optional: !spec.endsWith("!") }, read }];
}

function insertionsOf(settings: Parsed<typeof CONFIG>): Insertion[] {
  const { "static.field": staticField, "static.value": staticValue } = settings;
  if (staticField !== null && staticValue === null) {
    throw new ConfigError("static.value", `No value specified for static field: ${staticField}`);
  }
  const insertions = [
    ...insertion(settings["topic.field"], STRING, ({ topic }) => topic),
    ...insertion(
      settings["partition.field"],
      { type: "int32", optional: false },
      ({ partition }) => partition,
    ),
    ...insertion(settings["offset.field"], { type: "int64", optional: false }, offsetOf),
    ...insertion(
      settings["timestamp.field"],
      TIMESTAMP,
      ({ timestamp }) => timestamp === null ? null : BigInt(timestamp),
    ),
    ...insertion(staticField, STRING, () => staticValue),
  ];
  if (insertions.length === 0) {
    throw new ConfigError("static.field", "No field insertion configured");
  }
  return insertions;
}

export const insertField = partTransformation(CONFIG, (settings) => {
  const insertions = insertionsOf(settings);
  const added = insertions.map(({ name, schema }) => ({ name, schema }));
  const extendedOf = perSchema((schema: StructSchema) =>
    structSchema([...schema.fields, ...added], inheritedMetadata(schema))
  );
  return (schema, value, record) => {
    if (value === null) return { schema, value };
    if (schema === null) {
      const map = new Map(requireMap(value, PURPOSE));
      for (const { name, read } of insertions) {
        const item = read(record);
        if (item !== null) map.set(name, typeof item === "number" ? BigInt(item) : item);
      }
      return { schema, value: map };
    }
    const struct = requireStruct(value, PURPOSE);
    const extended = extendedOf(struct.schema);
    const values = fieldValues(struct, settings["replace.null.with.default"]);
    for (const { read } of insertions) values.push(read(record));
    return { schema: extended, value: checkedStruct(extended, values) };
  };
});
