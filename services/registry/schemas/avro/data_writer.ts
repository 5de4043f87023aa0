/** Encodes JSON (Avro specification, "JSON Encoding") as Avro binary data. */
import { AvroOutput } from "../../../../lib/avro/output.ts";
import {
  type AvroType,
  fullName,
  type RecordType,
  type UnionType,
} from "../../../../lib/avro/types.ts";
import { rejectDuplicateKeys } from "../duplicate_keys.ts";
import { integerText } from "../integer_text.ts";
import { type EncodeOptions, SchemaDataError } from "../parsed_schema.ts";
import { isObject, type Json, type JsonObject, numberText, parseJson } from "./json.ts";
import { bytesCodecOf, integerCodecOf } from "./logical_values.ts";

const utf8 = new TextEncoder();

/** Throws `SchemaDataError` with the path of the invalid value. */
export function writeData(type: AvroType, json: string, options: EncodeOptions = {}): Uint8Array {
  try {
    const value = parseJson(json);
    if (!options.lenient) rejectDuplicateKeys(json);
    const writer = new DataWriter(options);
    // Confluent's serializers write a top-level `bytes` value without its length.
    if (type.kind === "bytes") return writer.bytesValue(type, value, "");
    writer.value(type, value, "");
    return writer.copy();
  } catch (error) {
    if (error instanceof RangeError) throw new SchemaDataError("The data is nested too deeply");
    if (!(error instanceof SyntaxError)) throw error;
    throw new SchemaDataError(`The data is not valid JSON: ${error.message}`);
  }
}

function fail(path: string, expected: string, found: Json | undefined): never {
  const where = path === "" ? "The data" : `"${path}"`;
  if (found === undefined) throw new SchemaDataError(`${where} is missing: expected ${expected}`);
  const text = numberText(found) ?? JSON.stringify(found);
  const excerpt = text.length > 100 ? `${text.slice(0, 100)}...` : text;
  throw new SchemaDataError(`${where} must be ${expected}, got ${excerpt}`);
}

const within = (path: string, name: string) => path === "" ? name : `${path}.${name}`;

/** Converts each character to one byte. */
function bytesOf(json: Json | undefined, path: string): Uint8Array {
  if (typeof json !== "string" || /[^\0-\xff]/.test(json)) {
    fail(path, "a string with one character from \\u0000 to \\u00ff per byte", json);
  }
  return Uint8Array.from(json, (character) => character.charCodeAt(0));
}

class DataWriter extends AvroOutput {
  constructor(private readonly options: EncodeOptions) {
    super();
  }

  private string(text: string, path: string): void {
    if (!text.isWellFormed()) fail(path, "a string without a lone surrogate", text);
    this.bytes(utf8.encode(text));
  }

  bytesValue(type: AvroType, json: Json | undefined, path: string): Uint8Array {
    const codec = this.options.logicalTypes ? bytesCodecOf(type) : null;
    return codec?.parse(json, (expected) => fail(path, expected, json)) ?? bytesOf(json, path);
  }

  private integer(type: AvroType, json: Json | undefined, bits: number, path: string): void {
    const codec = this.options.logicalTypes ? integerCodecOf(type) : null;
    const value = codec?.parse(json, (expected) => fail(path, expected, json)) ??
      exactInteger(json);
    if (value === undefined || BigInt.asIntN(bits, value) !== value) {
      fail(path, `a ${bits}-bit integer`, json);
    }
    this.long(value);
  }

  private floating(kind: "float" | "double", json: Json | undefined, path: string): number {
    if (json === "NaN" || json === "Infinity" || json === "-Infinity") return Number(json);
    const text = numberText(json) ?? fail(path, "a number", json);
    const value = kind === "float" ? Math.fround(Number(text)) : Number(text);
    const isOutOfRange = !Number.isFinite(value) || (value === 0 && /^[^e]*[1-9]/i.test(text));
    if (isOutOfRange && !this.options.lenient) {
      fail(path, `a number in the range of a ${kind}`, json);
    }
    return value;
  }

  value(type: AvroType, json: Json | undefined, path: string): void {
    switch (type.kind) {
      case "null":
        return json === null ? undefined : fail(path, "null", json);
      case "boolean":
        return typeof json === "boolean"
          ? this.byte(Number(json))
          : fail(path, "true or false", json);
      case "int":
        return this.integer(type, json, 32, path);
      case "long":
        return this.integer(type, json, 64, path);
      case "float":
        return this.float(this.floating("float", json, path));
      case "double":
        return this.double(this.floating("double", json, path));
      case "string":
        return typeof json === "string" ? this.string(json, path) : fail(path, "a string", json);
      case "bytes":
        return this.bytes(this.bytesValue(type, json, path));
      case "fixed": {
        const bytes = this.bytesValue(type, json, path);
        if (bytes.length !== type.size) fail(path, `a string of ${type.size} bytes`, json);
        return this.raw(bytes);
      }
      case "enum": {
        const index = type.symbols.indexOf(json as string);
        if (index < 0) fail(path, `one of ${type.symbols.join(", ")}`, json);
        return this.long(index);
      }
      case "union":
        return this.union(type, json, path);
      case "array": {
        if (!Array.isArray(json)) fail(path, "an array", json);
        return this.block(json, (each, i) => this.value(type.items, each, `${path}[${i}]`));
      }
      case "map": {
        if (!isObject(json)) fail(path, "an object", json);
        return this.block(Object.entries(json), ([key, each]) => {
          this.string(key, path);
          this.value(type.values, each, within(path, key));
        });
      }
      case "record": {
        if (!isObject(json)) fail(path, `an object with the fields of ${fullName(type)}`, json);
        if (!this.options.lenient) rejectUnknownFields(type, json, path);
        for (const field of type.fields) {
          const value = Object.hasOwn(json, field.name) ? json[field.name] : undefined;
          this.value(field.type, value, within(path, field.name));
        }
      }
    }
  }

  private union({ branches }: UnionType, json: Json | undefined, path: string): void {
    const names = branches.map(fullName);
    let index = -1;
    let value: Json = null;
    if (json === null) index = names.indexOf("null");
    else if (isObject(json)) {
      const [[name, within] = ["", null], second] = Object.entries(json);
      value = within;
      if (second === undefined) index = names.indexOf(name);
    }
    if (index < 0) {
      const forms = names.map((name) => name === "null" ? name : `{"${name}": ...}`);
      fail(path, forms.join(" or "), json);
    }
    this.long(index);
    this.value(branches[index], value, path);
  }

  /** Writes all elements as one block, followed by the empty block that terminates the sequence. */
  private block<T>(elements: readonly T[], write: (element: T, i: number) => void): void {
    if (elements.length > 0) {
      this.long(elements.length);
      elements.forEach(write);
    }
    this.byte(0);
  }
}

function exactInteger(json: Json | undefined): bigint | undefined {
  if (Number.isSafeInteger(json)) return BigInt(json as number);
  const digits = integerText(numberText(json) ?? "");
  return digits === undefined ? undefined : BigInt(digits);
}

function rejectUnknownFields(type: RecordType, json: JsonObject, path: string): void {
  const keys = Object.keys(json);
  // With no more keys than fields, an unknown key implies a missing field, which is reported instead.
  if (keys.length <= type.fields.length) return;
  const names = new Set(type.fields.map(({ name }) => name));
  const unknown = within(path, keys.find((key) => !names.has(key))!);
  throw new SchemaDataError(
    `"${unknown}" is not a field of ${fullName(type)}. Remove it, or use a schema that has it`,
  );
}
