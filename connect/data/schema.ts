/** Connect's schemas. They are immutable, so converters and transforms cache their work by identity. */
import type { Value } from "./value.ts";

export type PrimitiveType =
  | "int8"
  | "int16"
  | "int32"
  | "int64"
  | "float32"
  | "float64"
  | "boolean"
  | "string"
  | "bytes";

export interface SchemaMetadata {
  readonly optional: boolean;
  readonly name?: string;
  readonly version?: number;
  readonly doc?: string;
  readonly defaultValue?: NonNullable<Value>;
  /** Converters write the parameters in this order. */
  readonly parameters?: ReadonlyMap<string, string>;
  /** Of an Avro long that Connect has no logical type for. Unlike a name or parameter, converters do not write it. */
  readonly avroLogicalType?: string;
}

export interface PrimitiveSchema extends SchemaMetadata {
  readonly type: PrimitiveType;
}

export interface ArraySchema extends SchemaMetadata {
  readonly type: "array";
  readonly items: Schema;
}

export interface MapSchema extends SchemaMetadata {
  readonly type: "map";
  readonly keys: Schema;
  readonly values: Schema;
}

export interface Field {
  readonly name: string;
  readonly schema: Schema;
}

export interface StructSchema extends SchemaMetadata {
  readonly type: "struct";
  readonly fields: readonly Field[];
}

export type Schema = PrimitiveSchema | ArraySchema | MapSchema | StructSchema;

/** The schema names of Connect's logical types. */
export const LogicalType = {
  decimal: "org.apache.kafka.connect.data.Decimal",
  date: "org.apache.kafka.connect.data.Date",
  time: "org.apache.kafka.connect.data.Time",
  timestamp: "org.apache.kafka.connect.data.Timestamp",
} as const;

export const STRING: PrimitiveSchema = { type: "string", optional: false };
export const OPTIONAL_STRING: PrimitiveSchema = { type: "string", optional: true };
export const OPTIONAL_BYTES: PrimitiveSchema = { type: "bytes", optional: true };
export const DATE = logicalSchema("int32", LogicalType.date);
export const TIME = logicalSchema("int32", LogicalType.time);
export const TIMESTAMP = logicalSchema("int64", LogicalType.timestamp);

function logicalSchema(type: PrimitiveType, name: string): PrimitiveSchema {
  return { type, optional: false, name, version: 1 };
}

export function decimalSchema(scale: number): PrimitiveSchema {
  const parameters = new Map([["scale", String(scale)]]);
  return { ...logicalSchema("bytes", LogicalType.decimal), parameters };
}

const fieldIndexes = new WeakMap<StructSchema, ReadonlyMap<string, number>>();

/** Returns the position of a field, or -1 if the struct has no such field. */
export function fieldIndex(schema: StructSchema, name: string): number {
  let indexes = fieldIndexes.get(schema);
  if (indexes === undefined) {
    indexes = new Map(schema.fields.map((field, index) => [field.name, index]));
    fieldIndexes.set(schema, indexes);
  }
  return indexes.get(name) ?? -1;
}
