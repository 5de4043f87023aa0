/** How Connect's values are represented. */
import type { Decimal } from "./decimal.ts";
import { DataError } from "./errors.ts";
import { fieldIndex, type StructSchema } from "./schema.ts";

/**
 * | Schema                             | Value                                                     |
 * | ---------------------------------- | --------------------------------------------------------- |
 * | int8, int16, int32, float32 and 64 | `number`                                                  |
 * | int64                              | `bigint`                                                  |
 * | array; map; struct                 | array; `Map`; `Struct`                                    |
 * | Decimal                            | `Decimal`, with the scale of the schema                   |
 * | Date; Time; Timestamp              | days (`number`); ms (`number`); ms (`bigint`)             |
 *
 * Without a schema, an integer is a `bigint`, any other number is a `number` unless only a `Decimal`
 * can hold it exactly, an object is a `Map`, and a point in time is a `Date`. Values are never mutated.
 */
export type Value =
  | null
  | boolean
  | number
  | bigint
  | string
  | Uint8Array
  | Decimal
  | Date
  | Struct
  | readonly Value[]
  | ReadonlyMap<Value, Value>;

export class Struct {
  /** `values` has one entry per field, in the order of the schema. */
  constructor(readonly schema: StructSchema, readonly values: readonly Value[]) {}

  /** Returns a field's value without applying its default. Throws `DataError` if there is no such field. */
  get(name: string): Value {
    const index = fieldIndex(this.schema, name);
    if (index < 0) throw new DataError(`${name} is not a valid field name`);
    return this.values[index];
  }
}
