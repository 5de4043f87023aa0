/** Converts between Connect's data model and the plain values and schemas of `takhin/connect`. */
import type * as api from "../../../sdk/connect/api.d.ts";
import { Decimal as PlainDecimal } from "../../../sdk/connect/classes.ts";
import { DAY_MS, entriesOf, fieldOf } from "../../../sdk/connect/values.ts";
import { Decimal } from "../../data/decimal.ts";
import type { ConnectRecord } from "../../data/record.ts";
import {
  DATE,
  decimalSchema,
  LogicalType,
  type Schema,
  TIME,
  TIMESTAMP,
} from "../../data/schema.ts";
import { Struct, type Value } from "../../data/value.ts";

/** The range of `Date`, in either direction. */
const DATE_MS_MAX = 8.64e15;

const plainSchemas = new WeakMap<Schema, api.Schema>();
const connectSchemas = new WeakMap<api.Schema, Schema>();

function withoutUndefined<T extends object>(object: T): T {
  return Object.fromEntries(entriesOf(object) as [string, unknown][]) as T;
}

function plainType(schema: Schema): api.Schema {
  const { type, name } = schema;
  if (type === "bytes" && name === LogicalType.decimal) {
    return { type: "decimal", scale: Number(schema.parameters?.get("scale")) };
  }
  if (type === "int32" && name === LogicalType.date) return { type: "date" };
  if (type === "int32" && name === LogicalType.time) return { type: "time" };
  if (type === "int64" && name === LogicalType.timestamp) return { type: "timestamp" };
  if (type === "array") return { type, name, items: toPlainSchema(schema.items) };
  if (type === "map") {
    return { type, name, keys: toPlainSchema(schema.keys), values: toPlainSchema(schema.values) };
  }
  if (type !== "struct") return { type, name } as api.Schema;
  const fields = schema.fields.map((field) => [field.name, toPlainSchema(field.schema)]);
  return { type, name, fields: Object.freeze(Object.fromEntries(fields)) };
}

/** The result is frozen, because it is mapped back by identity. */
function toPlainSchema(schema: Schema): api.Schema {
  let plain = plainSchemas.get(schema);
  if (plain !== undefined) return plain;
  const { optional, version, doc, defaultValue, parameters } = schema;
  plain = Object.freeze(withoutUndefined({
    ...plainType(schema),
    optional,
    version,
    doc,
    default: defaultValue === undefined ? undefined : toPlainValue(defaultValue, schema),
    parameters: parameters && Object.freeze(Object.fromEntries(parameters)),
  }));
  plainSchemas.set(schema, plain);
  connectSchemas.set(plain, schema);
  return plain;
}

function connectType(schema: api.Schema): Schema {
  const common = { optional: false, name: schema.name };
  switch (schema.type) {
    case "decimal":
      return decimalSchema(schema.scale);
    case "date":
      return DATE;
    case "time":
      return TIME;
    case "timestamp":
      return TIMESTAMP;
    case "array":
      return { ...common, type: "array", items: toConnectSchema(schema.items) };
    case "map": {
      const [keys, values] = [schema.keys, schema.values].map(toConnectSchema);
      return { ...common, type: "map", keys, values };
    }
    case "struct": {
      const fields = Object.entries(schema.fields)
        .map(([name, field]) => ({ name, schema: toConnectSchema(field) }));
      return { ...common, type: "struct", fields };
    }
    default:
      return { ...common, type: schema.type };
  }
}

function toConnectSchema(plain: api.Schema): Schema {
  const cached = connectSchemas.get(plain);
  if (cached !== undefined) return cached;
  const base = connectType(plain);
  const parameters = new Map([...Object.entries(plain.parameters ?? {}), ...base.parameters ?? []]);
  const schema = withoutUndefined({
    ...base,
    optional: plain.optional === true,
    version: plain.version ?? base.version,
    doc: plain.doc,
    parameters: parameters.size === 0 ? undefined : parameters,
  });
  connectSchemas.set(plain, schema);
  // A struct's default refers to its own schema, so it is converted last.
  const defaultValue = toConnectValue(plain.default, plain);
  return defaultValue === null ? schema : Object.assign(schema, { defaultValue });
}

function toPlainMap(map: ReadonlyMap<Value, Value>, schema: Schema | null): unknown {
  const { keys = null, values = null } = schema?.type === "map" ? schema : {};
  const entries = Array.from(
    map,
    ([key, value]) => [toPlainValue(key, keys), toPlainValue(value, values)] as const,
  );
  const hasStringKeys = (keys === null || keys.type === "string") &&
    entries.every(([key]) => typeof key === "string");
  return hasStringKeys ? Object.fromEntries(entries as [string, unknown][]) : new Map(entries);
}

function toPlainValue(value: Value, schema: Schema | null): unknown {
  if (typeof value === "bigint" || typeof value === "number") {
    const number = Number(value);
    if (schema === null) return Number.isSafeInteger(number) ? number : value;
    if (schema.name !== LogicalType.date && schema.name !== LogicalType.timestamp) return value;
    const ms = schema.name === LogicalType.date ? number * DAY_MS : number;
    return Math.abs(ms) <= DATE_MS_MAX ? new Date(ms) : value;
  }
  if (typeof value !== "object" || value === null) return value;
  if (value instanceof Struct) {
    return Object.fromEntries(
      value.schema.fields.map((
        { name, schema },
        i,
      ) => [name, toPlainValue(value.values[i], schema)]),
    );
  }
  if (value instanceof Map) return toPlainMap(value, schema);
  if (value instanceof Decimal) return new PlainDecimal(value.toString());
  if (!Array.isArray(value)) return value;
  return value.map((item) => toPlainValue(item, schema?.type === "array" ? schema.items : null));
}

function toConnectMap(map: unknown, keys: api.Schema | null, values: api.Schema | null): Value {
  return new Map(
    entriesOf(map).map((
      [key, value],
    ) => [toConnectValue(key, keys), toConnectValue(value, values)]),
  );
}

function toSchemalessValue(value: NonNullable<unknown>): Value {
  if (typeof value === "number") return Number.isSafeInteger(value) ? BigInt(value) : value;
  if (typeof value !== "object" || value instanceof Uint8Array || value instanceof Date) {
    return value as Value;
  }
  if (value instanceof PlainDecimal) return Decimal.parse(value.text);
  if (Array.isArray(value)) return Array.from(value, (item) => toConnectValue(item, null));
  return toConnectMap(value, null, null);
}

/** The value must have passed `checkValue`. */
function toConnectValue(value: unknown, schema: api.Schema | null): Value {
  if (value === null || value === undefined) return null;
  if (schema === null) return toSchemalessValue(value);
  switch (schema.type) {
    case "int64":
    case "timestamp":
      return BigInt(value instanceof Date ? value.getTime() : value as number | bigint);
    case "date":
      return value instanceof Date ? value.getTime() / DAY_MS : value as number;
    case "float32":
      return Math.fround(value as number);
    case "decimal":
      return Decimal.parse((value as PlainDecimal).text).withScale(schema.scale);
    case "array":
      return Array.from(value as unknown[], (item) => toConnectValue(item, schema.items));
    case "map":
      return toConnectMap(value, schema.keys, schema.values);
    case "struct": {
      const struct = toConnectSchema(schema) as Struct["schema"];
      const values = struct.fields.map(({ name }) =>
        toConnectValue(fieldOf(value as Record<string, unknown>, name), schema.fields[name])
      );
      return new Struct(struct, values);
    }
    default:
      return value as Value;
  }
}

export function toPlainRecord(record: ConnectRecord): api.ConnectRecord {
  const { topic, partition, timestamp, origin, keySchema, valueSchema } = record;
  return {
    topic,
    partition,
    key: toPlainValue(record.key, keySchema),
    keySchema: keySchema && toPlainSchema(keySchema),
    value: toPlainValue(record.value, valueSchema),
    valueSchema: valueSchema && toPlainSchema(valueSchema),
    timestamp,
    headers: record.headers.map(({ key, value, schema }) => ({
      key,
      value: toPlainValue(value, schema),
      schema: schema && toPlainSchema(schema),
    })),
    origin,
  };
}

/** The record must be a result of `completeRecord`. */
export function toConnectRecord(record: api.ConnectRecord): ConnectRecord {
  const { topic, partition, timestamp, origin, keySchema, valueSchema } = record;
  return {
    topic,
    partition,
    keySchema: keySchema && toConnectSchema(keySchema),
    key: toConnectValue(record.key, keySchema),
    valueSchema: valueSchema && toConnectSchema(valueSchema),
    value: toConnectValue(record.value, valueSchema),
    timestamp,
    headers: record.headers.map(({ key, value, schema = null }) => ({
      key,
      schema: schema && toConnectSchema(schema),
      value: toConnectValue(value, schema),
    })),
    origin,
  };
}
