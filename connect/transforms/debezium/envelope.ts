/** Reads Debezium's change event envelope. */
import { DataError } from "../../data/errors.ts";
import type { ConnectRecord } from "../../data/record.ts";
import type { PrimitiveType, Schema } from "../../data/schema.ts";
import type { Struct, Value } from "../../data/value.ts";
import { requireField } from "../structs.ts";

/** Heartbeats, transaction metadata and records without a schema are not change events. */
export function isChangeEvent({ valueSchema }: ConnectRecord): boolean {
  return valueSchema?.name?.endsWith(".Envelope") ?? false;
}

export function schemaOfField({ schema }: Struct, name: string): Schema {
  return schema.fields[requireField(schema, name)].schema;
}

interface FieldTypes {
  readonly string: string;
  readonly int32: number;
  readonly int64: bigint;
}

/** Returns a field without its default. Throws `DataError` if it is missing or has another type. */
export function typedField<T extends keyof FieldTypes & PrimitiveType>(
  struct: Struct,
  name: string,
  type: T,
): FieldTypes[T] | null {
  if (schemaOfField(struct, name).type !== type) {
    throw new DataError(`Field '${name}' is not of type ${type.toUpperCase()}`);
  }
  return struct.get(name) as FieldTypes[T] | null;
}

/** Whether a value is null, or a string that Java's `trim` would empty. */
export function isBlank(value: Value): boolean {
  return value === null || (typeof value === "string" && !/[!-\uffff]/.test(value));
}
