/** Encodes values and their schemas as Java's JsonConverter does. */
import { DEPTH_MAX } from "../../../lib/text/json_tree.ts";
import { isDecimalSchema, locationOf, scaleOf, typeName } from "../../data/check_value.ts";
import { Decimal } from "../../data/decimal.ts";
import { DataError } from "../../data/errors.ts";
import { decimalToString, doubleToString, floatToString } from "../../data/java_numbers.ts";
import type { MapSchema, Schema, StructSchema } from "../../data/schema.ts";
import type { Struct, Value } from "../../data/value.ts";
import { Output } from "../output.ts";
import {
  checkedWriter,
  decimalBytes,
  type NullHandling,
  type ValueWriter,
} from "../value_writer.ts";
import { writeBytes, writeString } from "./json_text.ts";
import { structWriter } from "./struct_writer.ts";

export interface JsonEncoderOptions {
  /** `schemas.enable`. */
  readonly hasEnvelope: boolean;
  readonly decimalFormat: "BASE64" | "NUMERIC";
  /** `replace.null.with.default`. */
  readonly usesDefaults: NullHandling["usesDefaults"];
}

type AnyMap = ReadonlyMap<Value, Value>;

const [COMMA, COLON, ARRAY_START, ARRAY_END, OBJECT_START, OBJECT_END] = new TextEncoder()
  .encode(",:[]{}");

const output = new Output();
const writeNull = (output: Output) => output.ascii("null");
const writeLiteral: ValueWriter = (output, value) => output.ascii(String(value));

function floatWriter(format: (value: number) => string): ValueWriter<number> {
  return (output, value) => {
    const text = format(value);
    output.ascii(text === "NaN" || text.endsWith("Infinity") ? `"${text}"` : text);
  };
}
const writeFloat = floatWriter(floatToString);
const writeDouble = floatWriter(doubleToString);

/** Returns a constant part of the output, copied so that it does not retain a slab. */
function constant(write: () => void): Uint8Array {
  output.start();
  write();
  return output.finish().slice();
}

function writeArray(output: Output, items: readonly Value[], writeItem: ValueWriter): void {
  output.byte(ARRAY_START);
  for (let i = 0; i < items.length; i++) {
    if (i > 0) output.byte(COMMA);
    writeItem(output, items[i]);
  }
  output.byte(ARRAY_END);
}

/** A map is an object if its keys are strings, and otherwise an array of pairs. */
function mapWriter(isObject: boolean, key: ValueWriter, value: ValueWriter): ValueWriter<AnyMap> {
  return (output, map) => {
    output.byte(isObject ? OBJECT_START : ARRAY_START);
    let count = 0;
    for (const entry of map) {
      if (count++ > 0) output.byte(COMMA);
      if (!isObject) output.byte(ARRAY_START);
      key(output, entry[0]);
      output.byte(isObject ? COLON : COMMA);
      value(output, entry[1]);
      if (!isObject) output.byte(ARRAY_END);
    }
    output.byte(isObject ? OBJECT_END : ARRAY_END);
  };
}

function writeSchemaless(output: Output, value: Value, depth: number): void {
  if (typeof value === "string") return writeString(output, value);
  if (typeof value === "number") return writeDouble(output, value);
  if (typeof value !== "object" || value === null) return writeLiteral(output, value ?? null);
  if (value instanceof Uint8Array) return writeBytes(output, value);
  if (value instanceof Decimal) return output.ascii(decimalToString(value));
  if (depth >= DEPTH_MAX) throw new DataError(`the value is nested more than ${DEPTH_MAX} deep`);
  const write: ValueWriter = (output, item) => writeSchemaless(output, item, depth + 1);
  if (Array.isArray(value)) return writeArray(output, value, write);
  if (!(value instanceof Map)) {
    throw new DataError(`JsonConverter cannot encode a ${typeName(value)} without a schema`);
  }
  mapWriter(value.keys().every((key) => typeof key === "string"), write, write)(output, value);
}

export class JsonEncoder {
  private readonly writers = new WeakMap<Schema, ValueWriter>();

  constructor(private readonly options: JsonEncoderOptions) {}

  /** Throws `DataError`. */
  encode(schema: Schema | null, value: Value): Uint8Array {
    if (schema === null) {
      output.start();
      if (this.options.hasEnvelope) output.ascii('{"schema":null,"payload":');
      writeSchemaless(output, value, 0);
      if (this.options.hasEnvelope) output.byte(OBJECT_END);
      return output.finish();
    }
    let write = this.writers.get(schema);
    if (write === undefined) this.writers.set(schema, write = this.compileRecord(schema));
    output.start();
    write(output, value);
    return output.finish();
  }

  private compileRecord(schema: Schema): ValueWriter {
    const write = this.compile(schema, null);
    if (!this.options.hasEnvelope) return write;
    const members = this.schemaMembers(schema);
    const prefix = constant(() => {
      output.ascii('{"schema":');
      members(output);
      output.ascii('},"payload":');
    });
    return (output, value) => {
      output.raw(prefix);
      write(output, value);
      output.byte(OBJECT_END);
    };
  }

  private compile(schema: Schema, field: string | null): ValueWriter {
    const nulls = { usesDefaults: this.options.usesDefaults, writeNull };
    return checkedWriter(schema, field, nulls, this.compileType(schema, field));
  }

  private compileType(schema: Schema, field: string | null): ValueWriter<never> {
    switch (schema.type) {
      case "string":
        return writeString;
      case "float32":
        return writeFloat;
      case "float64":
        return writeDouble;
      case "bytes":
        return isDecimalSchema(schema) ? this.compileDecimal(schema, field) : writeBytes;
      case "array": {
        const writeItem = this.compile(schema.items, field);
        return (output, items) => writeArray(output, items, writeItem);
      }
      case "map":
        return this.compileMap(schema, field);
      case "struct":
        return this.compileStruct(schema);
      default:
        return writeLiteral;
    }
  }

  private compileDecimal(schema: Schema, field: string | null): ValueWriter<Decimal> {
    if (this.options.decimalFormat === "NUMERIC") {
      return (output, value) => output.ascii(decimalToString(value));
    }
    const scale = scaleOf(schema);
    return (output, value) => writeBytes(output, decimalBytes(value, scale, field));
  }

  private compileMap({ keys, values }: MapSchema, field: string | null): ValueWriter<AnyMap> {
    const writeValue = this.compile(values, field);
    if (keys.type !== "string") return mapWriter(false, this.compile(keys, field), writeValue);
    const nulls = { ...this.options, writeNull: (output: Output) => writeString(output, "null") };
    const write = mapWriter(true, checkedWriter(keys, field, nulls, writeString), writeValue);
    const nullName = (this.options.usesDefaults ? keys.defaultValue : null) ?? "null";
    return (output, map) => {
      if (map.has(null) && map.has(nullName)) {
        throw new DataError(
          `a null key and another key of ${locationOf(field)} have the same name`,
        );
      }
      write(output, map);
    };
  }

  private compileStruct({ fields }: StructSchema): ValueWriter<Struct> {
    return structWriter(fields.map(({ name, schema }, index) => ({
      write: this.compile(schema, name),
      label: constant(() => {
        if (index > 0) output.byte(COMMA);
        writeString(output, name);
        output.byte(COLON);
      }),
    })));
  }

  /** Returns a writer of a schema's object without its closing brace, before which a field adds its name. */
  private schemaMembers(schema: Schema): (output: Output) => void {
    const children = childrenOf(schema).map((child) => this.schemaMembers(child));
    const writeDefault = schema.defaultValue === undefined ? null : this.compile(schema, null);
    return (output) => {
      output.ascii(`{"type":"${TYPE_NAMES[schema.type] ?? schema.type}"`);
      writeChildren(output, schema, children);
      output.ascii(`,"optional":${schema.optional}`);
      writeMember(output, "name", schema.name);
      writeMember(
        output,
        "version",
        schema.version === undefined ? undefined : BigInt(schema.version),
      );
      writeMember(output, "doc", schema.doc);
      if (schema.parameters?.size) writeMember(output, "parameters", schema.parameters);
      if (writeDefault === null) return;
      output.ascii(',"default":');
      writeDefault(output, schema.defaultValue!);
    };
  }
}

const TYPE_NAMES: Partial<Record<Schema["type"], string>> = { float32: "float", float64: "double" };

function childrenOf(schema: Schema): readonly Schema[] {
  if (schema.type === "struct") return schema.fields.map((field) => field.schema);
  if (schema.type === "map") return [schema.keys, schema.values];
  return schema.type === "array" ? [schema.items] : [];
}

function writeMember(output: Output, name: string, value: Value | undefined): void {
  if (value === undefined) return;
  output.ascii(`,"${name}":`);
  writeSchemaless(output, value, 0);
}

function writeChildren(
  output: Output,
  schema: Schema,
  children: readonly ((output: Output) => void)[],
): void {
  if (schema.type === "struct") output.ascii(',"fields":[');
  children.forEach((writeChild, index) => {
    if (schema.type === "array") output.ascii(',"items":');
    else if (schema.type === "map") output.ascii(index === 0 ? ',"keys":' : ',"values":');
    else if (index > 0) output.byte(COMMA);
    writeChild(output);
    if (schema.type === "struct") writeMember(output, "field", schema.fields[index].name);
    output.byte(OBJECT_END);
  });
  if (schema.type === "struct") output.byte(ARRAY_END);
}
