/** Compiles a writer of a Connect schema's values as an Avro type, which may be another version of the schema. */
import {
  type ArrayType,
  type AvroType,
  branchesOf,
  type EnumType,
  type Field,
  type FixedType,
  fullName,
  isNamed,
  type MapType,
  type RecordType,
} from "../../../lib/avro/types.ts";
import { JsonNumber } from "../../../lib/text/json_tree.ts";
import {
  isDecimalSchema,
  locationOf,
  mismatch,
  scaleOf,
  typeTest,
} from "../../data/check_value.ts";
import type { Decimal } from "../../data/decimal.ts";
import { DataError } from "../../data/errors.ts";
import type { MapSchema, Schema, StructSchema } from "../../data/schema.ts";
import type { Struct, Value } from "../../data/value.ts";
import { inHashMapOrder } from "../../data/value_text.ts";
import type { Output } from "../output.ts";
import { decimalBytes, type ValueWriter } from "../value_writer.ts";
import {
  writeBytes,
  writeDouble,
  writeFloat,
  writeInt,
  writeLong,
  writeString,
} from "./avro_binary.ts";
import { defaultFromJson } from "./avro_defaults.ts";
import { isUnionStruct, Parameter, scrubbedFullName, scrubbedName } from "./avro_names.ts";
import type { AvroOptions } from "./avro_options.ts";
import { compileReader } from "./avro_reader.ts";

export interface WriterOptions extends AvroOptions {
  /** Drop the fields that the Avro type lacks, and replace unknown symbols with the enum's default. */
  readonly isLenient: boolean;
}

/** The kinds that can hold each type, best first. */
const KINDS: Readonly<Record<Schema["type"], readonly AvroType["kind"][]>> = {
  int8: ["int", "long", "double"],
  int16: ["int", "long", "double"],
  int32: ["int", "long", "double"],
  int64: ["long"],
  float32: ["float", "double"],
  float64: ["double"],
  boolean: ["boolean"],
  string: ["string", "enum"],
  bytes: ["bytes", "fixed"],
  array: ["array"],
  map: ["map", "array"],
  struct: ["record"],
};

/** A decimal is padded to the size of its type, so a schema could otherwise exhaust memory. */
const FIXED_BYTES_MAX = 10_000_000;

type FieldName = string | null;

function incompatible(field: FieldName, reason: string): DataError {
  return new DataError(`cannot write ${locationOf(field)} with the Avro schema: ${reason}`);
}

function writeBlock<T>(output: Output, items: readonly T[], write: ValueWriter<T>): void {
  if (items.length > 0) writeInt(output, items.length);
  for (const item of items) write(output, item);
  output.byte(0);
}

function fixedWriter(
  type: FixedType,
  isDecimal: boolean,
  field: FieldName,
): ValueWriter<Uint8Array> {
  if (type.size > FIXED_BYTES_MAX) {
    throw incompatible(field, `${fullName(type)} has more than ${FIXED_BYTES_MAX} bytes`);
  }
  return (output, bytes) => {
    if (isDecimal ? bytes.length > type.size : bytes.length !== type.size) {
      throw incompatible(field, `${fullName(type)} has ${type.size} bytes, not ${bytes.length}`);
    }
    for (let i = bytes.length; i < type.size; i++) output.byte(bytes[0] < 128 ? 0 : 255);
    output.raw(bytes);
  };
}

function bytesWriter(schema: Schema, type: AvroType, field: FieldName): ValueWriter<never> {
  const isDecimal = isDecimalSchema(schema);
  const write = type.kind === "fixed" ? fixedWriter(type, isDecimal, field) : writeBytes;
  if (!isDecimal) return write;
  const scale = scaleOf(schema);
  const declared = type.attributes.get("scale");
  const avroScale = declared instanceof JsonNumber ? Number(declared.text) : 0;
  if (type.attributes.get("logicalType") === "decimal" && avroScale !== scale) {
    throw incompatible(field, `its scale is ${scale}, not ${avroScale}`);
  }
  return (output, value: Decimal) => write(output, decimalBytes(value, scale, field));
}

class WriterCompiler {
  constructor(private readonly options: WriterOptions) {}

  /** Writes null and the index of a union's member, around the writer of the type itself. */
  writer(schema: Schema, type: AvroType, field: FieldName): ValueWriter {
    const isValid = typeTest(schema);
    const members = branchesOf(type);
    const nullIndex = members.findIndex(({ kind }) => kind === "null");
    const writeNull = (output: Output) => {
      if (!schema.optional) throw mismatch(schema, null, field);
      if (nullIndex < 0) throw incompatible(field, "it does not allow null");
      if (type.kind === "union") writeInt(output, nullIndex);
    };
    const isUnion = schema.type === "struct" && isUnionStruct(schema);
    const index = isUnion ? -1 : this.memberIndex(schema, members, field);
    const write = isUnion
      ? this.unionWriter(schema, type, field, writeNull)
      : this.typeWriter(schema, members[index], field);
    const hasIndex = type.kind === "union" && !isUnion;
    return (output, value) => {
      if (value === null) return writeNull(output);
      if (!isValid(value)) throw mismatch(schema, value, field);
      if (hasIndex) writeInt(output, index);
      write(output, value as never);
    };
  }

  private memberIndex(schema: Schema, members: readonly AvroType[], field: FieldName): number {
    const kinds = KINDS[schema.type];
    const name = schema.parameters?.get(Parameter.enum) ??
      scrubbedFullName(schema.name ?? "", this.options);
    const index = [
      members.findIndex((type) =>
        isNamed(type) && fullName(type) === name && kinds.includes(type.kind)
      ),
      ...kinds.map((kind) => members.findIndex((type) => type.kind === kind)),
    ].find((index) => index >= 0);
    if (index !== undefined) return index;
    const expected = members.map(({ kind }) => kind).join(" or ");
    throw incompatible(field, `its type is ${schema.type}, not ${expected}`);
  }

  private typeWriter(schema: Schema, type: AvroType, field: FieldName): ValueWriter<never> {
    if (schema.type === "struct") return this.recordWriter(schema, type as RecordType);
    if (schema.type === "bytes") return bytesWriter(schema, type, field);
    if (schema.type === "int64") return writeLong;
    if (schema.type === "boolean") return (output, value) => output.byte(Number(value));
    if (schema.type === "map") return this.mapWriter(schema, type as MapType | ArrayType, field);
    if (schema.type === "array") {
      const write = this.writer(schema.items, (type as ArrayType).items, field);
      return (output, items) => writeBlock(output, items, write);
    }
    if (type.kind === "enum") return this.enumWriter(type, field);
    if (type.kind === "string") return writeString;
    return type.kind === "float" ? writeFloat : type.kind === "double" ? writeDouble : writeInt;
  }

  private enumWriter(type: EnumType, field: FieldName): ValueWriter<string> {
    const indexes = new Map<unknown, number>(type.symbols.map((symbol, index) => [symbol, index]));
    const fallback = this.options.isLenient ? indexes.get(type.default) : undefined;
    return (output, symbol) => {
      const index = indexes.get(symbol) ?? fallback;
      if (index === undefined) throw incompatible(field, `it is not a symbol of ${fullName(type)}`);
      writeInt(output, index);
    };
  }

  private mapWriter(
    { keys, values }: MapSchema,
    type: MapType | ArrayType,
    field: FieldName,
  ): ValueWriter<ReadonlyMap<Value, Value>> {
    const isMap = type.kind === "map";
    const types: readonly AvroType[] = isMap
      ? [{ kind: "string", attributes: new Map() }, type.values]
      : type.items.kind === "record"
      ? type.items.fields.map(({ type }) => type)
      : [];
    if (types.length !== 2) throw incompatible(field, "a map needs entries with a key and a value");
    const writeKey = this.writer(keys, types[0], field);
    const writeValue = this.writer(values, types[1], field);
    return (output, map) =>
      writeBlock(output, isMap ? inHashMapOrder(map) : [...map], (output, [key, value]) => {
        writeKey(output, key);
        writeValue(output, value);
      });
  }

  private fallbackOf(schema: Schema): Value {
    const keepsNull = schema.optional && this.options["ignore.default.for.nullables"];
    return keepsNull ? null : schema.defaultValue ?? null;
  }

  private unionWriter(
    { fields }: StructSchema,
    type: AvroType,
    field: FieldName,
    writeNull: (output: Output) => void,
  ): ValueWriter<Struct> {
    const writers = fields.map(({ schema }) => this.writer(schema, type, field));
    return (output, { values }) => {
      const index = values.findIndex((value) => value !== null);
      if (index < 0) writeNull(output);
      else writers[index](output, values[index]);
    };
  }

  private recordWriter({ fields }: StructSchema, type: RecordType): ValueWriter<Struct> {
    const indexes = new Map<unknown, number>(
      fields.map(({ name }, index) => [scrubbedName(name, this.options), index]),
    );
    const unused = new Set(fields);
    const writers = type.fields.map((field): ValueWriter<readonly Value[]> => {
      const name = [field.name, ...field.aliases].find((name) => indexes.has(name));
      const index = indexes.get(name);
      if (index === undefined) return this.defaultWriter(field, type);
      unused.delete(fields[index]);
      const write = this.writer(fields[index].schema, field.type, fields[index].name);
      const fallback = this.fallbackOf(fields[index].schema);
      return (output, values) => write(output, values[index] ?? fallback);
    });
    const [extra] = unused;
    if (extra !== undefined && !this.options.isLenient) {
      throw incompatible(extra.name, `${fullName(type)} has no such field`);
    }
    return (output, { values }) => {
      for (let i = 0; i < writers.length; i++) writers[i](output, values);
    };
  }

  private defaultWriter(field: Field, record: RecordType): ValueWriter<unknown> {
    const { schema } = compileReader(field.type, this.options, null);
    const value = field.default === undefined ? undefined : defaultFromJson(schema, field.default);
    if (value === undefined) {
      throw incompatible(field.name, `it is missing, and has no default in ${fullName(record)}`);
    }
    const write = this.writer(schema, field.type, field.name);
    return (output) => write(output, value);
  }
}

/** Matches fields by name. Both this function and the writer throw `DataError`. */
export function compileWriter(schema: Schema, type: AvroType, options: WriterOptions): ValueWriter {
  return new WriterCompiler(options).writer(schema, type, null);
}
