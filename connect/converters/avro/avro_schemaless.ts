/** A value without a schema is a record `Anything`, in which only the field for the value's type is set. */
import { splitName } from "../../../lib/avro/types.ts";
import { DEPTH_MAX } from "../../../lib/text/json_tree.ts";
import { typeName } from "../../data/check_value.ts";
import { DataError } from "../../data/errors.ts";
import type { Value } from "../../data/value.ts";
import type { Output } from "../output.ts";
import {
  type Input,
  invalidData,
  writeBytes,
  writeDouble,
  writeInt,
  writeLong,
  writeString,
} from "./avro_binary.ts";
import { TypeName } from "./avro_names.ts";

const FIELDS = [
  "boolean",
  "bytes",
  "double",
  "float",
  "int",
  "long",
  "string",
  "array",
  "map",
] as const;
type FieldName = typeof FIELDS[number];

const MAP_ENTRY = {
  type: "record",
  name: "MapEntry",
  fields: [{ name: "key", type: "Anything" }, { name: "value", type: "Anything" }],
};
const COLLECTIONS: Partial<Record<FieldName, unknown>> = {
  array: { type: "array", items: "Anything" },
  map: { type: "array", items: MAP_ENTRY },
};

export const ANYTHING_SCHEMA: string = JSON.stringify({
  type: "record",
  ...splitName(TypeName.anything, null),
  fields: FIELDS.map((name) => ({
    name,
    type: ["null", COLLECTIONS[name] ?? name],
    default: null,
  })),
});

const FIELDS_BY_TYPE = new Map<string, FieldName>(Object.entries(
  {
    boolean: "boolean",
    bytes: "bytes",
    number: "double",
    bigint: "long",
    string: "string",
    array: "array",
    map: "map",
  } as const,
));

function writeField(output: Output, value: Value, depth: number): void {
  if (typeof value === "boolean") return output.byte(Number(value));
  if (typeof value === "number") return writeDouble(output, value);
  if (typeof value === "bigint") return writeLong(output, value);
  if (typeof value === "string") return writeString(output, value);
  if (value instanceof Uint8Array) return writeBytes(output, value);
  const isMap = value instanceof Map;
  const items: readonly Value[] = isMap ? [...value].flat() : value as readonly Value[];
  if (items.length > 0) writeInt(output, isMap ? value.size : items.length);
  for (const item of items) writeAnything(output, item, depth + 1);
  output.byte(0);
}

/** Throws `DataError`. */
export function writeAnything(output: Output, value: Value, depth = 0): void {
  if (depth > DEPTH_MAX) throw new DataError(`the value is nested more than ${DEPTH_MAX} deep`);
  const field = FIELDS_BY_TYPE.get(typeName(value));
  if (field === undefined && value !== null) {
    throw new DataError(`AvroConverter cannot encode a ${typeName(value)} without a schema`);
  }
  if (typeof value === "bigint" && BigInt.asIntN(64, value) !== value) {
    throw new DataError("AvroConverter cannot encode an integer of more than 64 bits");
  }
  for (const name of FIELDS) {
    writeInt(output, Number(name === field));
    if (name === field) writeField(output, value, depth);
  }
}

function readField(input: Input, name: FieldName, depth: number): Value {
  const read = () => readAnything(input, depth + 1);
  if (name === "array") return input.items(read);
  if (name === "map") return new Map(input.items(() => [read(), read()] as const));
  return name === "int" ? BigInt(input.int()) : input[name]();
}

/** Throws `DataError`. */
export function readAnything(input: Input, depth = 0): Value {
  if (depth > DEPTH_MAX) throw invalidData(`it is nested more than ${DEPTH_MAX} deep`);
  let value: Value = null;
  for (const name of FIELDS) {
    const field = input.choice([false, true]) ? readField(input, name, depth) : null;
    value ??= field;
  }
  return value;
}
