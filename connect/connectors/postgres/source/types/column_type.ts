/** How a PostgreSQL type appears in records. */
import type { PrimitiveSchema, PrimitiveType, Schema } from "../../../../data/schema.ts";
import type { Value } from "../../../../data/value.ts";

export interface ColumnType {
  /** The schema of a `NOT NULL` column. */
  readonly schema: Schema;
  /** Converts PostgreSQL's output. Throws `DataError` if the schema cannot hold the value. */
  readonly parse: (text: string) => Value;
  /** Fills a `NOT NULL` column that is not part of a deleted row's replica identity. */
  readonly zero: Value;
}

export function plainSchema(type: PrimitiveType, optional = false): PrimitiveSchema {
  return { type, optional };
}

/** Returns the schema of a Debezium type, such as `time.Date`. */
export function debeziumSchema(type: PrimitiveType, name: string): PrimitiveSchema {
  return { type, optional: false, name: `io.debezium.${name}`, version: 1 };
}

export function columnType(
  schema: Schema,
  parse: ColumnType["parse"],
  zeroText: string,
): ColumnType {
  return { schema, parse, zero: parse(zeroText) };
}

export function withParameters<S extends Schema>(
  schema: S,
  parameters: Readonly<Record<string, string>>,
): S {
  const entries = [...schema.parameters ?? [], ...Object.entries(parameters)];
  return { ...schema, parameters: new Map(entries) };
}
