/** Compiles an Avro schema to a function that checks and encodes values. */
import { AvroOutput } from "../../../lib/avro/output.ts";
import {
  type AvroType,
  fullName,
  type RecordType,
  type UnionType,
} from "../../../lib/avro/types.ts";
import { describe, formatPath } from "../describe.ts";
import { isPlainObject } from "../json_text.ts";
import { encodeUtf8 } from "../utf8.ts";
import { defaultOf, DEPTH_MAX, isWrappedUnion, javaScriptTypeOf } from "./schema.ts";

type Write = (output: AvroOutput, value: unknown) => void;

interface Context {
  /** The records that are compiled or being compiled, which ends the recursion of recursive types. */
  readonly records: Map<RecordType, Write>;
  readonly longs: "number" | "bigint";
}

/** The path is completed while the error propagates, so that valid values do not pay for it. */
class Mismatch extends Error {
  readonly path: PropertyKey[] = [];

  constructor(expected: string, value: unknown) {
    super(`expected ${expected}, but got ${describe(value)}`);
  }
}

function writeAt(key: PropertyKey, write: Write, output: AvroOutput, value: unknown): void {
  try {
    write(output, value);
  } catch (error) {
    if (error instanceof Mismatch) error.path.unshift(key);
    throw error;
  }
}

function checked<T>(
  expected: string,
  isValid: (value: unknown) => boolean,
  write: (output: AvroOutput, value: T) => void,
): Write {
  return (output, value) => {
    if (!isValid(value)) throw new Mismatch(expected, value);
    write(output, value as T);
  };
}

function typeOfValue(value: unknown): string {
  if (value === null) return "null";
  if (typeof value !== "object") return typeof value === "bigint" ? "number" : typeof value;
  if (Array.isArray(value)) return "array";
  return (value as Uint8Array)[Symbol.toStringTag] === "Uint8Array" ? "bytes" : "object";
}

const isNumber = (value: unknown) => typeof value === "number";
const isBytes = (value: unknown): value is Uint8Array => typeOfValue(value) === "bytes";
const writeLong = (output: AvroOutput, value: number | bigint) => output.long(value);

const SAFE_LONG = checked(
  'a safe integer (or set { longs: "bigint" })',
  Number.isSafeInteger,
  writeLong,
);

const ANY_LONG = checked(
  "a 64-bit bigint",
  (value) =>
    typeof value === "bigint" ? BigInt.asIntN(64, value) === value : Number.isSafeInteger(value),
  writeLong,
);

const PRIMITIVES = {
  null: checked("null", (value) => value === null, () => {}),
  boolean: checked<boolean>(
    "a boolean",
    (value) => typeof value === "boolean",
    (output, value) => output.byte(Number(value)),
  ),
  int: checked("a 32-bit integer", (value) => isNumber(value) && (value | 0) === value, writeLong),
  float: checked<number>("a number", isNumber, (output, value) => output.float(value)),
  double: checked<number>("a number", isNumber, (output, value) => output.double(value)),
  bytes: checked<Uint8Array>("a Uint8Array", isBytes, (output, value) => output.bytes(value)),
  string: checked<string>(
    "a string",
    (value) => typeof value === "string",
    (output, value) => output.bytes(encodeUtf8(value)),
  ),
};

function compileRecord(type: RecordType, context: Context): Write {
  const fields: { name: string; write: Write; fallback: unknown; isInherited: boolean }[] = [];
  const writeRecord = checked<Record<string, unknown>>(
    `an object for the record ${fullName(type)}`,
    (value) => typeOfValue(value) === "object",
    (output, record) => {
      if (++output.depth > DEPTH_MAX) {
        throw new TypeError(
          `The value is circular, or has more than ${DEPTH_MAX} levels of records`,
        );
      }
      for (const { name, write, fallback, isInherited } of fields) {
        const value = isInherited && !Object.hasOwn(record, name) ? undefined : record[name];
        writeAt(name, write, output, value === undefined ? fallback : value);
      }
      output.depth--;
    },
  );
  context.records.set(type, writeRecord);
  for (const field of type.fields) {
    const { name } = field;
    const write = compile(field.type, context);
    fields.push({ name, write, fallback: defaultOf(field), isInherited: name in Object.prototype });
  }
  return writeRecord;
}

function compileUnion(union: UnionType, context: Context): Write {
  const { branches } = union;
  const isWrapped = isWrappedUnion(union);
  const writes = branches.map((branch) => compile(branch, context));
  const labels = branches.map(isWrapped ? fullName : javaScriptTypeOf);
  const names = branches.map(fullName).join(", ");
  const expected = isWrapped ? `{ [branch]: value } with one of ${names}` : `one of ${names}`;
  return (output, value) => {
    const keys = isWrapped && isPlainObject(value) ? Object.keys(value) : [];
    const isBare = !isWrapped || value === null;
    const index = labels.indexOf(isBare ? typeOfValue(value) : keys[0]);
    if (index < 0 || keys.length > 1) throw new Mismatch(expected, value);
    output.long(index);
    if (isBare) return writes[index](output, value);
    writeAt(keys[0], writes[index], output, (value as Record<string, unknown>)[keys[0]]);
  };
}

function compile(type: AvroType, context: Context): Write {
  switch (type.kind) {
    case "record":
      return context.records.get(type) ?? compileRecord(type, context);
    case "long":
      return context.longs === "bigint" ? ANY_LONG : SAFE_LONG;
    case "union":
      return compileUnion(type, context);
    case "enum":
      return checked<string>(
        `one of ${type.symbols.join(", ")}`,
        (value) => type.symbols.includes(value as string),
        (output, value) => output.long(type.symbols.indexOf(value)),
      );
    case "fixed":
      return checked<Uint8Array>(
        `a Uint8Array of ${type.size} bytes`,
        (value) => isBytes(value) && value.length === type.size,
        (output, value) => output.raw(value),
      );
    case "array": {
      const write = compile(type.items, context);
      return checked<unknown[]>("an array", Array.isArray, (output, items) => {
        if (items.length > 0) output.long(items.length);
        for (let index = 0; index < items.length; index++) {
          writeAt(index, write, output, items[index]);
        }
        output.long(0);
      });
    }
    case "map": {
      const write = compile(type.values, context);
      return checked<Record<string, unknown>>("a plain object", isPlainObject, (output, map) => {
        const keys = Object.keys(map);
        if (keys.length > 0) output.long(keys.length);
        for (const key of keys) {
          output.bytes(encodeUtf8(key));
          writeAt(key, write, output, map[key]);
        }
        output.long(0);
      });
    }
    default:
      return PRIMITIVES[type.kind];
  }
}

/** The function omits properties that are not fields, and throws `TypeError` if a value does not match. */
export function compileWriter(
  type: AvroType,
  longs: "number" | "bigint",
): (value: unknown) => Uint8Array {
  const write = compile(type, { records: new Map(), longs });
  const output = new AvroOutput();
  return (value) => {
    output.reset();
    try {
      write(output, value);
    } catch (error) {
      if (!(error instanceof Mismatch)) throw error;
      throw new TypeError(
        `The value does not match the Avro schema: ${formatPath(error.path)}: ${error.message}`,
      );
    }
    return output.copy();
  };
}
