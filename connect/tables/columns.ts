/** The columns of a table or a Parquet file. The types are those of Iceberg's format version 2. */

export const SIMPLE_KINDS = [
  "boolean",
  "int",
  "long",
  "float",
  "double",
  "date",
  "time",
  "timestamp",
  "timestamptz",
  "string",
  "uuid",
  "binary",
] as const;

export type SimpleKind = typeof SIMPLE_KINDS[number];

export type PrimitiveColumnType =
  | { readonly kind: SimpleKind }
  | { readonly kind: "fixed"; readonly length: number }
  | { readonly kind: "decimal"; readonly precision: number; readonly scale: number };

/** A struct has at least one field. The other children are named `element`, `key` and `value`. */
export type ColumnType =
  | PrimitiveColumnType
  | { readonly kind: "struct"; readonly fields: readonly Column[] }
  | { readonly kind: "list"; readonly element: Column }
  | { readonly kind: "map"; readonly key: Column; readonly value: Column };

export interface Column {
  /** The field ID, which is unique among the columns at all depths. */
  readonly id: number;
  readonly name: string;
  readonly required: boolean;
  readonly type: ColumnType;
  readonly doc?: string;
}

/**
 * A value that is known to fit its column. It is null only if the column is not required.
 *
 * | Column                       | Cell                                                  |
 * | ---------------------------- | ----------------------------------------------------- |
 * | int, float, double; date     | `number`; days (`number`)                             |
 * | long; decimal                | `bigint`; the unscaled value (`bigint`)               |
 * | time, timestamp, timestamptz | microseconds (`bigint`)                               |
 * | string                       | `string`, without lone surrogates                     |
 * | binary, fixed; uuid          | `Uint8Array`; 16 bytes                                |
 * | struct; list                 | one cell per field; one cell per element              |
 * | map                          | one `[key, value]` pair per entry, with distinct keys |
 */
export type Cell = null | boolean | number | bigint | string | Uint8Array | readonly Cell[];

/** One cell per column. */
export type Row = readonly Cell[];

/** Returns the type's name in Iceberg, without the children of a nested type. */
export function typeName(type: ColumnType): string {
  if (type.kind === "decimal") return `decimal(${type.precision}, ${type.scale})`;
  return type.kind === "fixed" ? `fixed[${type.length}]` : type.kind;
}
