/** What the compiled encoders of all formats share. */
import { locationOf, mismatch, typeTest } from "../data/check_value.ts";
import type { Decimal } from "../data/decimal.ts";
import { DataError } from "../data/errors.ts";
import type { Schema } from "../data/schema.ts";
import type { Value } from "../data/value.ts";
import type { Output } from "./output.ts";

export type ValueWriter<T = Value> = (output: Output, value: T) => void;

export interface NullHandling {
  /** `replace.null.with.default`. With "if-required", only a null that the schema forbids is replaced. */
  readonly usesDefaults: boolean | "if-required";
  readonly writeNull: (output: Output) => void;
}

/** Wraps the writer of a schema's values with the type check and the handling of null. */
export function checkedWriter(
  schema: Schema,
  field: string | null,
  { usesDefaults, writeNull }: NullHandling,
  write: ValueWriter<never>,
): ValueWriter {
  const isValid = typeTest(schema);
  const isReplaced = usesDefaults === "if-required" ? !schema.optional : usesDefaults;
  const fallback = isReplaced ? schema.defaultValue ?? null : null;
  const { optional } = schema;
  return (output, given) => {
    const value = given ?? fallback;
    if (value === null && optional) writeNull(output);
    else if (isValid(value)) write(output, value as never);
    else throw mismatch(schema, value, field);
  };
}

/** Returns a decimal's unscaled bytes. Throws `DataError` unless it has the scale of its schema. */
export function decimalBytes(value: Decimal, scale: number, field: string | null): Uint8Array {
  if (value.scale === scale) return value.toBytes();
  throw new DataError(
    `Decimal ${locationOf(field)} has scale ${value.scale}, but its schema has scale ${scale}`,
  );
}
