/** Reads structs and maps, and builds derived schemas, with the checks of Java's `Struct` and `SchemaBuilder`. */
import { mismatch, typeName } from "../data/check_value.ts";
import { DataError } from "../data/errors.ts";
import type { Header } from "../data/record.ts";
import {
  type Field,
  fieldIndex,
  type Schema,
  type SchemaMetadata,
  type StructSchema,
} from "../data/schema.ts";
import { Struct, type Value } from "../data/value.ts";

/** Caches work by the identity of its input schema. An entry lives only as long as that schema. */
export function perSchema<S extends Schema, T>(derive: (schema: S) => T): (schema: S) => T {
  const cache = new WeakMap<S, T>();
  return (schema) => {
    let derived = cache.get(schema);
    if (derived === undefined) cache.set(schema, derived = derive(schema));
    return derived;
  };
}

export function requireStruct(value: Value, purpose: string): Struct {
  if (value instanceof Struct) return value;
  throw new DataError(`Only Struct objects supported for [${purpose}], found: ${typeName(value)}`);
}

export function requireMap(value: Value, purpose: string): ReadonlyMap<Value, Value> {
  if (value instanceof Map) return value;
  throw new DataError(
    `Only Map objects supported in absence of schema for [${purpose}], found: ${typeName(value)}`,
  );
}

export function requireStructSchema(schema: Schema, purpose: string): StructSchema {
  if (schema.type === "struct") return schema;
  throw new DataError(`Only Struct objects supported for [${purpose}], found: ${schema.type}`);
}

/** Returns the position of a field. Throws `DataError` if there is no such field. */
export function requireField(schema: StructSchema, name: string): number {
  const index = fieldIndex(schema, name);
  if (index < 0) throw new DataError(`${name} is not a valid field name`);
  return index;
}

export function fieldValue(struct: Struct, index: number, usesDefault: boolean): Value {
  const value = struct.values[index];
  if (value !== null || !usesDefault) return value;
  return struct.schema.fields[index].schema.defaultValue ?? null;
}

export function fieldValues(struct: Struct, usesDefault: boolean): Value[] {
  return struct.values.map((value, index) => value ?? fieldValue(struct, index, usesDefault));
}

/** Throws `DataError` if a required field is null, even if it has a default. */
export function checkedStruct(schema: StructSchema, values: readonly Value[]): Struct {
  for (let index = 0; index < values.length; index++) {
    if (values[index] !== null || schema.fields[index].schema.optional) continue;
    throw mismatch(schema.fields[index].schema, null, schema.fields[index].name);
  }
  return new Struct(schema, values);
}

/** Throws `DataError` if the value is null and the schema is not optional. */
export function checkedHeader(key: string, schema: Schema, value: Value): Header {
  if (value === null && !schema.optional) {
    throw new DataError(`A null value requires an optional schema, in header ${key}`);
  }
  return { key, schema, value };
}

/** Returns the metadata that a derived schema inherits: all but `optional` and the default. */
export function inheritedMetadata(schema: Schema): SchemaMetadata {
  const { name, version, doc, parameters } = schema;
  return {
    optional: false,
    ...(name !== undefined && { name }),
    ...(version !== undefined && { version }),
    ...(doc !== undefined && { doc }),
    ...(parameters !== undefined && parameters.size > 0 && { parameters }),
  };
}

/** Throws `DataError` if a field name is empty or repeated. */
export function structSchema(
  fields: readonly Field[],
  metadata: SchemaMetadata = { optional: false },
): StructSchema {
  const names = new Set<string>();
  for (const { name } of fields) {
    if (name === "") throw new DataError("Cannot create a field with an empty name");
    if (names.has(name)) {
      throw new DataError(`Cannot create field because of field name duplication ${name}`);
    }
    names.add(name);
  }
  return { ...metadata, type: "struct", fields };
}

/** A derived struct schema, and the position in the input struct of each of its fields. */
export interface Projection {
  readonly schema: StructSchema;
  readonly indexes: readonly number[];
}

/** `rename` returns the new name of a field, or null to remove it. */
export function projection(
  input: StructSchema,
  rename: (name: string) => string | null,
): Projection {
  const kept = input.fields.flatMap((field, index) => {
    const name = rename(field.name);
    return name === null ? [] : [{ field: { name, schema: field.schema }, index }];
  });
  return {
    schema: structSchema(kept.map(({ field }) => field), inheritedMetadata(input)),
    indexes: kept.map(({ index }) => index),
  };
}

export function project(struct: Struct, to: Projection, usesDefault: boolean): Struct {
  return checkedStruct(
    to.schema,
    to.indexes.map((index) => fieldValue(struct, index, usesDefault)),
  );
}
