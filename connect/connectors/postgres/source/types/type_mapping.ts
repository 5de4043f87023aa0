/** Maps PostgreSQL's types to Debezium's schemas and values. */
import { DataError } from "../../../../data/errors.ts";
import { OPTIONAL_STRING, type Schema, STRING } from "../../../../data/schema.ts";
import type { Value } from "../../../../data/value.ts";
import { inHashMapOrder } from "../../../../data/value_text.ts";
import type { SourceConfig } from "../config/source_config.ts";
import type { SqlType } from "../database/catalog.ts";
import {
  type ColumnType,
  columnType,
  debeziumSchema,
  plainSchema,
  withParameters,
} from "./column_type.ts";
import { GEOMETRIC_TYPES } from "./geometry.ts";
import { parseArray, parseHstore } from "./literals.ts";
import { moneyType, numericType } from "./numeric.ts";
import * as temporal from "./temporal.ts";

export interface TypeSettings {
  readonly config: SourceConfig;
  /** The number of fraction digits in the database's `lc_monetary`. */
  readonly moneyScale: number;
}

/** The length of a type without a limit, as JDBC reports it. */
export const UNLIMITED_LENGTH = 2 ** 31 - 1;

const textType = (schema: Schema): ColumnType => ({ schema, parse: (text) => text, zero: "" });
const parseFloat32 = (text: string) => Math.fround(Number(text));

function vectorType(name: string, { schema: items, parse }: ColumnType): ColumnType {
  const schema: Schema = { ...debeziumSchema("bytes", name), type: "array", items };
  return { schema, parse: (text) => text.slice(1, -1).split(",").map((x) => parse(x)), zero: [] };
}

const FLOAT32 = columnType(plainSchema("float32"), parseFloat32, "0");
const FLOAT64 = columnType(plainSchema("float64"), Number, "0");
const INT64 = columnType(plainSchema("int64"), BigInt, "0");
const JSON_SCHEMA = debeziumSchema("string", "data.Json");

const PLAIN_TEXT = `text varchar bpchar char name citext isbn inet cidr macaddr macaddr8
  int4range int8range numrange daterange tsrange tstzrange`.split(/\s+/);

/** The types that depend on neither a modifier nor the config. */
const FIXED_TYPES: ReadonlyMap<string, ColumnType> = new Map(Object.entries({
  ...Object.fromEntries(PLAIN_TEXT.map((name) => [name, textType(STRING)])),
  ...GEOMETRIC_TYPES,
  bool: columnType(plainSchema("boolean"), (text) => text === "t", "f"),
  int2: columnType(plainSchema("int16"), Number, "0"),
  int4: columnType(plainSchema("int32"), Number, "0"),
  int8: INT64,
  oid: INT64,
  float4: FLOAT32,
  float8: FLOAT64,
  json: textType(JSON_SCHEMA),
  jsonb: textType(JSON_SCHEMA),
  uuid: textType(debeziumSchema("string", "data.Uuid")),
  xml: textType(debeziumSchema("string", "data.Xml")),
  ltree: textType(debeziumSchema("string", "data.Ltree")),
  tsvector: textType(debeziumSchema("string", "data.Tsvector")),
  timetz: temporal.zonedTimeType(),
  vector: vectorType("data.DoubleVector", FLOAT64),
  halfvec: vectorType("data.FloatVector", FLOAT32),
}));

/** Debezium maps these types, but not arrays of them. */
const NOT_IN_ARRAYS: ReadonlySet<string> = new Set(
  ["xml", "money", "name", "point", "interval", "bit", "varbit"],
);
/** PostGIS and `box` separate array elements by other characters than a comma. */
const DELIMITERS: ReadonlyMap<string, string> = new Map(
  [["box", ";"], ["geometry", ":"], ["geography", ":"]],
);

export interface BinaryFormat {
  readonly schema: Schema;
  readonly format: (bytes: Uint8Array) => Value;
}

export function binaryFormat(mode: SourceConfig["binary.handling.mode"]): BinaryFormat {
  if (mode === "bytes") return { schema: plainSchema("bytes"), format: (bytes) => bytes };
  if (mode === "hex") return { schema: STRING, format: (bytes) => bytes.toHex() };
  const alphabet = mode === "base64" ? "base64" : "base64url";
  return { schema: STRING, format: (bytes) => bytes.toBase64({ alphabet }) };
}

/** Returns the bits in little-endian order, without leading zero bytes. */
function parseBits(text: string): Uint8Array {
  const first = text.indexOf("1");
  const bytes = new Uint8Array(first < 0 ? 0 : Math.ceil((text.length - first) / 8));
  for (let bit = 0; bit < bytes.length * 8; bit++) {
    if (text[text.length - 1 - bit] === "1") bytes[bit >> 3] |= 1 << (bit & 7);
  }
  return bytes;
}

function bitsType(modifier: number): ColumnType {
  if (modifier === 1) return columnType(plainSchema("boolean"), (text) => text === "1", "0");
  const length = String(modifier < 0 ? UNLIMITED_LENGTH : modifier);
  return columnType(
    withParameters(debeziumSchema("bytes", "data.Bits"), { length }),
    parseBits,
    "",
  );
}

function hstoreType(mode: SourceConfig["hstore.handling.mode"]): ColumnType {
  const entries = (text: string) => inHashMapOrder(parseHstore(text));
  if (mode === "map") {
    const schema: Schema = { type: "map", optional: false, keys: STRING, values: OPTIONAL_STRING };
    return columnType(schema, (text) => new Map(entries(text)), "");
  }
  const member = (entry: readonly Value[]) => entry.map((part) => JSON.stringify(part)).join(":");
  return columnType(JSON_SCHEMA, (text) => `{${entries(text).map(member).join(",")}}`, "");
}

function scalarType(type: SqlType, { config, moneyScale }: TypeSettings): ColumnType | null {
  if (type.labels !== null) {
    const allowed = type.labels.join(",");
    return textType(withParameters(debeziumSchema("string", "data.Enum"), { allowed }));
  }
  switch (type.base) {
    case "numeric":
      return numericType(type.modifier, config["decimal.handling.mode"]);
    case "money":
      return moneyType(
        moneyScale,
        config["money.fraction.digits"],
        config["decimal.handling.mode"],
      );
    case "date":
      return temporal.dateType(config["time.precision.mode"]);
    case "time":
      return temporal.timeType(type.modifier, config["time.precision.mode"]);
    case "timestamp":
      return temporal.timestampType(type.modifier, config["time.precision.mode"]);
    case "timestamptz":
      return temporal.zonedTimestampType(type.modifier);
    case "interval":
      return temporal.intervalType(config["interval.handling.mode"]);
    case "bit":
    case "varbit":
      return bitsType(type.modifier);
    case "hstore":
      return hstoreType(config["hstore.handling.mode"]);
    case "bytea": {
      const { schema, format } = binaryFormat(config["binary.handling.mode"]);
      return columnType(schema, (text) => format(Uint8Array.fromHex(text.slice(2))), "\\x");
    }
    default:
      return FIXED_TYPES.get(type.base) ?? null;
  }
}

function arrayType(element: SqlType, { schema, parse }: ColumnType): ColumnType {
  const items = { ...schema, optional: element.labels === null };
  const delimiter = DELIMITERS.get(element.base) ?? ",";
  const parseItem = (text: string | null) => {
    if (text !== null) return parse(text);
    if (!items.optional) throw new DataError("an array of an enum type cannot contain null");
    return null;
  };
  const parseItems = (text: string) => parseArray(text, delimiter).map(parseItem);
  return { schema: { type: "array", optional: false, items }, parse: parseItems, zero: [] };
}

/** Returns null for a type that Debezium omits, unless `includesUnknown` is set. */
export function mapType(
  type: SqlType,
  settings: TypeSettings,
  includesUnknown: boolean,
): ColumnType | null {
  if (type.element !== null) {
    if (!includesUnknown && NOT_IN_ARRAYS.has(type.element.base)) return null;
    const element = mapType(type.element, settings, includesUnknown);
    return element && arrayType(type.element, element);
  }
  const known = scalarType(type, settings);
  if (known !== null || !includesUnknown) return known;
  const { schema, format } = binaryFormat(settings.config["binary.handling.mode"]);
  const encoder = new TextEncoder();
  return columnType(schema, (text) => format(encoder.encode(text)), "");
}
