/** Converts `numeric` and `money` for each `decimal.handling.mode`. */
import { Decimal } from "../../../../data/decimal.ts";
import { DataError } from "../../../../data/errors.ts";
import { decimalSchema, STRING, type StructSchema } from "../../../../data/schema.ts";
import { Struct } from "../../../../data/value.ts";
import type { SourceConfig } from "../config/source_config.ts";
import { type ColumnType, columnType, plainSchema, withParameters } from "./column_type.ts";

type Mode = SourceConfig["decimal.handling.mode"];

const VARIABLE_SCALE: StructSchema = {
  type: "struct",
  optional: false,
  name: "io.debezium.data.VariableScaleDecimal",
  version: 1,
  doc: "Variable scaled decimal",
  fields: [
    { name: "scale", schema: plainSchema("int32") },
    { name: "value", schema: plainSchema("bytes") },
  ],
};

const SPECIAL_VALUES: ReadonlyMap<string, string> = new Map([
  ["NaN", "NAN"],
  ["Infinity", "POSITIVE_INFINITY"],
  ["-Infinity", "NEGATIVE_INFINITY"],
]);

const isSpecial = (text: string) => text.charCodeAt(text.length - 1) > 0x39;

/** Returns null for an unconstrained `numeric`. The scale is an 11-bit signed integer. */
export function numericLimits(modifier: number): { precision: number; scale: number } | null {
  if (modifier < 0) return null;
  return { precision: (modifier - 4) >> 16, scale: ((modifier - 4) << 21) >> 21 };
}

function parseFinite(text: string): Decimal {
  if (isSpecial(text)) {
    throw new DataError("NaN and infinity need decimal.handling.mode string or double");
  }
  const point = text.indexOf(".");
  if (point < 0) return new Decimal(BigInt(text), 0);
  return new Decimal(BigInt(text.slice(0, point) + text.slice(point + 1)), text.length - point - 1);
}

function parseVariableScale(text: string): Struct {
  let end = text.length;
  if (text.includes(".")) { while (text[end - 1] === "0") end--; }
  const decimal = parseFinite(text.slice(0, end));
  return new Struct(VARIABLE_SCALE, [decimal.scale, decimal.toBytes()]);
}

export function numericType(modifier: number, mode: Mode): ColumnType {
  if (mode === "double") return columnType(plainSchema("float64"), Number, "0");
  if (mode === "string") {
    return columnType(STRING, (text) => isSpecial(text) ? SPECIAL_VALUES.get(text)! : text, "0");
  }
  const limits = numericLimits(modifier);
  if (limits === null) return columnType(VARIABLE_SCALE, parseVariableScale, "0");
  const { precision, scale } = limits;
  const parameters = { "connect.decimal.precision": String(precision) };
  const schema = withParameters(decimalSchema(scale), parameters);
  return columnType(schema, (text) => parseFinite(text).withScale(scale), "0");
}

function roundHalfUp(decimal: Decimal, scale: number): Decimal {
  if (scale >= decimal.scale) return decimal.withScale(scale);
  const divisor = 10n ** BigInt(decimal.scale - scale);
  const half = decimal.unscaled < 0n ? -divisor / 2n : divisor / 2n;
  return new Decimal((decimal.unscaled + half) / divisor, scale);
}

/**
 * The text is in the C locale, so its digits are the stored integer. `storedScale` is the number of
 * fraction digits in the database's own `lc_monetary`.
 */
export function moneyType(storedScale: number, scale: number, mode: Mode): ColumnType {
  const parse = (text: string) => new Decimal(BigInt(text.replace(/[$,.]/g, "")), storedScale);
  if (mode === "string") return columnType(STRING, (text) => String(parse(text)), "0");
  if (mode === "double") {
    return columnType(plainSchema("float64"), (text) => Number(String(parse(text))), "0");
  }
  return columnType(decimalSchema(scale), (text) => roundHalfUp(parse(text), scale), "0");
}
