/** Converts Connect values to the text that PostgreSQL parses for a column. */
import { parsePlainJson } from "../../../../../lib/text/plain_json.ts";
import { Decimal } from "../../../../data/decimal.ts";
import { DataError } from "../../../../data/errors.ts";
import { floatToString } from "../../../../data/java_numbers.ts";
import { bytesOf, memberOf } from "../../../../data/members.ts";
import { LogicalType, type Schema } from "../../../../data/schema.ts";
import { fromIsoText, TEMPORAL_TYPES, temporalText } from "../../../../data/temporal.ts";
import type { Value } from "../../../../data/value.ts";
import { GEOMETRY_TEXTS } from "./geometry.ts";
import { impliedTemporalType, type TimeUnit } from "./implied_unit.ts";
import { jsonText } from "./json_text.ts";

/** The type of a column, with domains resolved. */
export interface ColumnType {
  /** The name in `pg_type` of the type, or of an array's element type. */
  readonly name: string;
  readonly isArray: boolean;
  /** PostgreSQL's type modifier, such as the length of a bit string or the precision of a time, or -1. */
  readonly modifier: number;
  /** The fractional digits of `money`, which depend on the database's locale. */
  readonly moneyScale?: number;
}

export interface LiteralInput {
  readonly schema: Schema | null;
  readonly value: Value;
  /** Whether the value is from a Debezium change event, which implies its encoding if it has no schema. */
  readonly isFromEvent: boolean;
  readonly timeUnit?: TimeUnit | null;
}

const TEMPORAL_COLUMN = /^(?:date|interval|time(?:stamp)?(?:tz)?)$/;
const NUMERIC_COLUMN = /^(?:int[248]|float[48]|numeric|money)$/;
const UTF8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

export const BIT_LENGTH_MAX = 83_886_080;

/** The spellings of `decimal.handling.mode=string`. PostgreSQL parses its `NAN` as it is. */
const INFINITIES: ReadonlyMap<string, string> = new Map([
  ["POSITIVE_INFINITY", "Infinity"],
  ["NEGATIVE_INFINITY", "-Infinity"],
]);

export const isJson = ({ name }: ColumnType): boolean => name === "json" || name === "jsonb";
const isBits = ({ name }: ColumnType): boolean => name === "bit" || name === "varbit";
const quoted = (text: string): string => `"${text.replace(/["\\]/g, "\\$&")}"`;

function mismatch(what: string, type: ColumnType, advice = ""): DataError {
  return new DataError(`${what} cannot be written as ${type.name}${advice && `; ${advice}`}`);
}

/** Debezium sends a bit string as a little-endian number, so a `varbit` has lost its leading zeros. */
function bitsText(bytes: Uint8Array, schema: Schema | null, type: ColumnType): string {
  const digits = bytes.length === 0 ? "" : BigInt(`0x${bytes.toReversed().toHex()}`).toString(2);
  if (type.name === "varbit") return digits;
  const length = type.name === "bit" ? type.modifier : Number(schema?.parameters?.get("length"));
  return length <= BIT_LENGTH_MAX ? digits.padStart(length, "0") : digits;
}

function numberText(value: number | bigint, input: LiteralInput, type: ColumnType): string {
  const { schema, isFromEvent } = input;
  let temporal = schema?.name === undefined ? undefined : TEMPORAL_TYPES.get(schema.name);
  const isPlain = temporal === undefined && !TEMPORAL_COLUMN.test(type.name);
  if (isPlain || NUMERIC_COLUMN.test(type.name)) {
    // A float32 has more digits as a double, such as 1.100000023841858.
    if (schema?.type === "float32" && !Number.isInteger(value)) return floatToString(Number(value));
    return Object.is(value, -0) ? "-0" : String(value);
  }
  if (schema === null && isFromEvent) {
    temporal = impliedTemporalType(value, type, input.timeUnit ?? null);
  }
  if (temporal === undefined || (typeof value === "number" && !Number.isInteger(value))) {
    throw mismatch("a number without a unit", type, "use the TimestampConverter transform");
  }
  const text = temporalText(temporal, BigInt(value));
  return isJson(type) ? JSON.stringify(text) : text;
}

function stringText(value: string, input: LiteralInput, type: ColumnType): string {
  const { schema, isFromEvent } = input;
  if (type.name === "text") return value;
  if (TEMPORAL_COLUMN.test(type.name)) return fromIsoText(value);
  if (NUMERIC_COLUMN.test(type.name)) {
    if (schema === null && isFromEvent && /^[\w+/]+=+$/.test(value)) {
      throw mismatch("a decimal in base64", type, "set decimal.format=NUMERIC on the source");
    }
    return INFINITIES.get(value) ?? value;
  }
  if (type.name === "hstore") return hstoreFromText(value);
  if (type.name === "bytea" && !value.startsWith("\\x")) {
    if (schema === null) return `\\x${bytesOf(value).toHex()}`;
    throw mismatch("a string", type, "send bytes, as with binary.handling.mode=bytes");
  }
  if (isBits(type) && schema === null && isFromEvent) return bitsText(bytesOf(value), null, type);
  return value;
}

function hstoreText(map: ReadonlyMap<Value, Value>): string {
  const text = (value: Value) => quoted(typeof value === "string" ? value : jsonText(value));
  return [...map].map(([name, value]) => `${text(name)}=>${value === null ? "NULL" : text(value)}`)
    .join(",");
}

/** Debezium sends an hstore as JSON text by default. Any other text is in the syntax of hstore. */
function hstoreFromText(text: string): string {
  if (!text.startsWith("{")) return text;
  try {
    return hstoreText(new Map(Object.entries<Value>(parsePlainJson(text))));
  } catch {
    throw new DataError("expected a JSON object for the hstore column");
  }
}

/** With `include.unknown.datatypes`, Debezium sends the text of a value as bytes. */
function utf8Text(bytes: Uint8Array, type: ColumnType): string {
  try {
    return UTF8.decode(bytes);
  } catch {
    throw mismatch("binary data", type);
  }
}

function objectText(value: Value, schema: Schema | null, type: ColumnType): string {
  const scale = memberOf(value, "scale");
  const isDecimal = schema?.name === "io.debezium.data.VariableScaleDecimal" ||
    (NUMERIC_COLUMN.test(type.name) && typeof scale === "bigint");
  if (isDecimal) return String(Decimal.fromBytes(bytesOf(memberOf(value, "value")), Number(scale)));
  const geometryText = GEOMETRY_TEXTS.get(type.name);
  if (geometryText !== undefined) return geometryText(value);
  return type.name === "hstore" && value instanceof Map ? hstoreText(value) : jsonText(value);
}

function scalarText(input: LiteralInput, type: ColumnType): string {
  const { schema, value } = input;
  if (typeof value === "string") return stringText(value, input, type);
  if (typeof value === "number" || typeof value === "bigint") return numberText(value, input, type);
  if (typeof value === "boolean") return isBits(type) ? (value ? "1" : "0") : String(value);
  if (value instanceof Decimal) {
    if (TEMPORAL_COLUMN.test(type.name)) throw mismatch("a decimal", type);
    return String(value);
  }
  if (value instanceof Uint8Array) {
    if (type.name === "bytea") return `\\x${value.toHex()}`;
    if (schema?.name === "io.debezium.data.Bits") return bitsText(value, schema, type);
    return utf8Text(value, type);
  }
  if (value instanceof Date) {
    const timestamp = TEMPORAL_TYPES.get(LogicalType.timestamp)!;
    return isJson(type) ? jsonText(value) : temporalText(timestamp, BigInt(value.getTime()));
  }
  return objectText(value, schema, type);
}

function arrayText(input: LiteralInput, items: readonly Value[], type: ColumnType): string {
  const schema = input.schema?.type === "array" ? input.schema.items : null;
  const texts = items.map((value) => {
    if (value === null) return "NULL";
    const item = { ...input, schema, value };
    const isNested = Array.isArray(value) && !isJson(type);
    return isNested ? arrayText(item, value, type) : quoted(scalarText(item, type));
  });
  return `{${texts.join(type.name === "box" ? ";" : ",")}}`;
}

/** A string for a `json` column is taken as JSON text. Throws `DataError`. */
export function toLiteral(input: LiteralInput, type: ColumnType): string | null {
  const { value } = input;
  if (value === null) return null;
  if (!type.isArray) return scalarText(input, type);
  if (Array.isArray(value)) return arrayText(input, value, type);
  if (typeof value === "string") return value;
  throw new DataError(`expected an array of ${type.name}`);
}
