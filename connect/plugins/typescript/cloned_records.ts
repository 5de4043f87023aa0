/** Restores the records that another thread has sent. Cloning loses classes and the identity of schemas. */
import { LRUCache } from "lru-cache";
import { Decimal } from "../../data/decimal.ts";
import type { ConnectRecord } from "../../data/record.ts";
import type { Schema } from "../../data/schema.ts";
import { Struct, type Value } from "../../data/value.ts";

const CACHED_SCHEMAS_MAX = 4096;
const CACHED_SCHEMA_CHARACTERS_MAX = 8 * 1024 * 1024;

/** Equal schemas become one object, because converters and transforms cache their work by identity. */
const byContent = new LRUCache<string, Schema>({
  max: CACHED_SCHEMAS_MAX,
  maxSize: CACHED_SCHEMA_CHARACTERS_MAX,
  sizeCalculation: (_, content) => content.length,
});

/** The records of one message share their clones. */
const byClone = new WeakMap<Schema, Schema>();

function contentOf(schema: Schema): string {
  return JSON.stringify(schema, function (name, value) {
    // A struct that is a default value refers back to its schema.
    if (name === "schema" && "values" in this) return undefined;
    if (typeof value === "bigint" || typeof value === "number") return `${typeof value} ${value}`;
    return value instanceof Map ? [...value] : value;
  });
}

function restoreChildren(schema: Schema): Partial<Schema> {
  if (schema.type === "array") return { items: restoreSchema(schema.items) };
  if (schema.type === "map") {
    return { keys: restoreSchema(schema.keys), values: restoreSchema(schema.values) };
  }
  if (schema.type !== "struct") return {};
  return {
    fields: schema.fields.map(({ name, schema }) => ({ name, schema: restoreSchema(schema) })),
  };
}

function restoreSchema(clone: Schema): Schema {
  const known = byClone.get(clone);
  if (known !== undefined) return known;
  const content = contentOf(clone);
  const schema = byContent.get(content) ?? clone;
  byClone.set(clone, schema);
  if (schema !== clone) return schema;
  byContent.set(content, clone);
  const { defaultValue } = clone;
  if (defaultValue !== undefined) Object.assign(clone, { defaultValue: restore(defaultValue) });
  return Object.assign(clone, restoreChildren(clone));
}

function restore(value: Value): Value {
  if (typeof value !== "object" || value === null) return value;
  if (value instanceof Uint8Array || value instanceof Date) return value;
  if (Array.isArray(value)) return value.map(restore);
  if (value instanceof Map) {
    return new Map(Array.from(value, ([key, item]) => [restore(key), restore(item)]));
  }
  if ("unscaled" in value) return new Decimal(value.unscaled, value.scale);
  const { schema, values } = value as Struct;
  return new Struct(restoreSchema(schema) as Struct["schema"], values.map(restore));
}

export function restoreRecord<R extends ConnectRecord>(record: R): R {
  return {
    ...record,
    keySchema: record.keySchema && restoreSchema(record.keySchema),
    key: restore(record.key),
    valueSchema: record.valueSchema && restoreSchema(record.valueSchema),
    value: restore(record.value),
    headers: record.headers.map(({ key, schema, value }) => ({
      key,
      schema: schema && restoreSchema(schema),
      value: restore(value),
    })),
  };
}
