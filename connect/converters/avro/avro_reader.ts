/** Maps an Avro type to the Connect schema that Confluent's converter gives it, with a reader of its values. */
import {
  type AvroType,
  type EnumType,
  fullName,
  isNamed,
  type RecordType,
  simpleName,
  type UnionType,
} from "../../../lib/avro/types.ts";
import { type JsonNode, JsonNumber } from "../../../lib/text/json_tree.ts";
import { isDecimalSchema, mismatch, scaleOf, typeTest } from "../../data/check_value.ts";
import { Decimal } from "../../data/decimal.ts";
import { DataError } from "../../data/errors.ts";
import {
  DATE,
  decimalSchema,
  type Field,
  type Schema,
  STRING,
  type StructSchema,
  TIME,
  TIMESTAMP,
} from "../../data/schema.ts";
import { Struct, type Value } from "../../data/value.ts";
import type { Input } from "./avro_binary.ts";
import { defaultFromJson } from "./avro_defaults.ts";
import { DEFAULT_PRECISION, Parameter, TypeName } from "./avro_names.ts";
import type { AvroOptions } from "./avro_options.ts";

type Read = (input: Input) => Value;

export interface AvroReader {
  readonly schema: Schema;
  /** Throws `DataError`. */
  readonly read: Read;
}

/** A type without its metadata. The reader is bound afterward, because a struct refers to its final schema. */
interface Shape {
  readonly schema: Schema;
  readonly bind: (schema: Schema) => Read;
}

/** What the place where a type is used adds to its schema. */
interface Use {
  readonly optional?: boolean;
  readonly fieldDefault?: JsonNode;
  readonly fieldParameters?: JsonNode;
  readonly version?: number | null;
}

/** Each use of a named type is expanded, so a short text could otherwise become a huge schema. */
const TYPES_MAX = 50_000;
const DEPTH_MAX = 100;

const SCALARS = {
  boolean: ["boolean", (input) => input.boolean()],
  int: ["int32", (input) => input.int()],
  long: ["int64", (input) => input.long()],
  float: ["float32", (input) => input.float()],
  double: ["float64", (input) => input.double()],
  string: ["string", (input) => input.string()],
} as const satisfies Record<string, readonly [Schema["type"], Read]>;

const LOGICAL_SCHEMAS = new Map([
  ["int date", DATE],
  ["int time-millis", TIME],
  ["long timestamp-millis", TIMESTAMP],
]);

const textOf = (node: JsonNode | undefined) => typeof node === "string" ? node : undefined;
const numberOf = (node: JsonNode | undefined) =>
  node instanceof JsonNumber ? Math.trunc(Number(node.text)) : undefined;

function scalarShape(kind: keyof typeof SCALARS, { attributes }: AvroType): Shape {
  const [type, read] = SCALARS[kind];
  const narrow = kind === "int" ? attributes.get("connect.type") : undefined;
  const avroLogicalType = textOf(attributes.get("logicalType"));
  const schema: Schema = LOGICAL_SCHEMAS.get(`${kind} ${avroLogicalType}`) ?? {
    type: narrow === "int8" || narrow === "int16" ? narrow : type,
    optional: false,
    ...kind === "long" && avroLogicalType !== undefined && { avroLogicalType },
  };
  if (kind !== "int") return { schema, bind: () => read };
  const bind = (schema: Schema): Read => {
    const isValid = typeTest(schema);
    return (input) => {
      const value = input.int();
      if (!isValid(value)) throw mismatch(schema, value, null);
      return value;
    };
  };
  return { schema, bind };
}

function bytesShape(type: AvroType): Shape {
  const { attributes } = type;
  const isDecimal = attributes.get("logicalType") === "decimal";
  const base: Schema = isDecimal
    ? decimalSchema(numberOf(attributes.get("scale")) ?? 0)
    : { type: "bytes", optional: false };
  const parameters = new Map(base.parameters);
  const precision = numberOf(attributes.get("precision")) ?? DEFAULT_PRECISION;
  if (isDecimal && precision !== DEFAULT_PRECISION) {
    parameters.set(Parameter.precision, String(precision));
  }
  const size = type.kind === "fixed" ? type.size : undefined;
  if (size !== undefined) parameters.set(Parameter.fixedSize, String(size));
  const bind = (schema: Schema): Read => {
    if (!isDecimalSchema(schema)) return (input) => input.bytes(size);
    const scale = scaleOf(schema);
    return (input) => Decimal.fromBytes(input.view(size), scale);
  };
  return { schema: { ...base, parameters }, bind };
}

function isMapEntry(type: AvroType): type is RecordType {
  return type.kind === "record" &&
    (fullName(type) === TypeName.mapEntry ||
      type.attributes.get("connect.internal.type") === "MapEntry");
}

function mapShape(key: AvroReader, value: AvroReader): Shape {
  const readEntry = (input: Input) => [key.read(input), value.read(input)] as const;
  return {
    schema: { type: "map", optional: false, keys: key.schema, values: value.schema },
    bind: () => (input) => new Map(input.items(readEntry)),
  };
}

class ReaderCompiler {
  private readonly enclosing: AvroType[] = [];
  private typeCount = 0;

  constructor(private readonly options: AvroOptions) {}

  reader(type: AvroType, use: Use = {}): AvroReader {
    if (isNamed(type) && this.enclosing.includes(type)) {
      throw new DataError(`the Avro schema ${fullName(type)} is recursive, which is not supported`);
    }
    if (++this.typeCount > TYPES_MAX || this.enclosing.length >= DEPTH_MAX) {
      throw new DataError(
        `the Avro schema has more than ${TYPES_MAX} types or ${DEPTH_MAX} levels of nesting`,
      );
    }
    this.enclosing.push(type);
    const reader = type.kind === "union" && this.flattened(type, use) || this.annotated(type, use);
    this.enclosing.pop();
    return reader;
  }

  /** Returns null unless the union is only one type, with or without null. */
  private flattened({ branches: members }: UnionType, { fieldParameters }: Use): AvroReader | null {
    const types = members.filter(({ kind }) => kind !== "null");
    const optional = members.length > 1;
    if (types.length !== 1 || !optional && !this.options["flatten.singleton.unions"]) return null;
    const { schema, read } = this.reader(types[0], { optional, fieldParameters });
    const readers = members.map(({ kind }): Read => kind === "null" ? () => null : read);
    return { schema, read: (input) => input.choice(readers)(input) };
  }

  private annotated(type: AvroType, use: Use): AvroReader {
    const { schema: base, bind } = this.shape(type);
    const { attributes } = type;
    const hasMetadata = this.options["connect.meta.data"];
    const given = textOf(attributes.get("connect.name")) ?? base.name ??
      (isNamed(type) ? fullName(type) : undefined);
    const name = given?.startsWith(TypeName.unnamed) ? undefined : given;
    const version = numberOf(attributes.get("connect.version")) ?? base.version ?? use.version;
    const doc = hasMetadata ? textOf(attributes.get("connect.doc")) : undefined;
    const parameters = this.parameters(base, type, use);
    const { parameters: _, ...shape } = base;
    const schema: Schema = {
      ...shape,
      optional: base.optional || use.optional === true,
      ...name !== undefined && { name },
      ...typeof version === "number" && { version },
      ...doc !== undefined && { doc },
      ...parameters.size > 0 && { parameters },
    };
    // As in Java, an invalid default is ignored. A struct's default refers to its own schema.
    const node = use.fieldDefault ?? attributes.get("connect.default") ?? null;
    const defaultValue = defaultFromJson(schema, node) ?? null;
    if (defaultValue !== null) Object.assign(schema, { defaultValue });
    return { schema, read: bind(schema) };
  }

  private parameters(base: Schema, { attributes }: AvroType, use: Use): Map<string, string> {
    const parameters = new Map(base.parameters);
    const hasMetadata = this.options["connect.meta.data"];
    const add = (node: JsonNode | undefined) => {
      for (const [name, value] of hasMetadata && node instanceof Map ? node : []) {
        if (typeof value !== "string") throw new DataError("Schema parameters must be strings");
        parameters.set(name, value);
      }
    };
    add(attributes.get("connect.parameters"));
    for (const [name, value] of attributes) {
      if (name.startsWith("avro") && typeof value === "string") parameters.set(name, value);
    }
    if (hasMetadata && use.fieldDefault !== undefined && !attributes.has("connect.default")) {
      parameters.set(Parameter.isFieldDefault, "true");
    }
    add(use.fieldParameters);
    return parameters;
  }

  private shape(type: AvroType): Shape {
    switch (type.kind) {
      case "null":
        throw new DataError("Standalone null schemas are not supported by this converter");
      case "bytes":
      case "fixed":
        return bytesShape(type);
      case "enum":
        return this.enumShape(type);
      case "record":
        return this.recordShape(type);
      case "union":
        return this.unionShape(type);
      case "map":
        return mapShape({ schema: STRING, read: SCALARS.string[1] }, this.reader(type.values));
      case "array":
        return this.arrayShape(type.items);
      default:
        return scalarShape(type.kind, type);
    }
  }

  private arrayShape(items: AvroType): Shape {
    if (isMapEntry(items)) {
      if (items.fields.map(({ name }) => name).join() !== "key,value") {
        throw new DataError(`the map entry ${fullName(items)} must have the fields key and value`);
      }
      return mapShape(this.reader(items.fields[0].type), this.reader(items.fields[1].type));
    }
    const { schema, read } = this.reader(items);
    return {
      schema: { type: "array", optional: false, items: schema },
      bind: () => (input) => input.items(read),
    };
  }

  private enumShape(type: EnumType): Shape {
    const { name } = type;
    const parameters = this.metadata([
      [Parameter.enumDocPrefix + name, type.doc],
      [Parameter.enumDefaultPrefix + name, type.default],
    ]).set(Parameter.enum, fullName(type));
    for (const symbol of type.symbols) parameters.set(Parameter.symbolPrefix + symbol, symbol);
    return { schema: { ...STRING, parameters }, bind: () => (input) => input.choice(type.symbols) };
  }

  private metadata(
    entries: readonly (readonly [string, string | null])[],
  ): Map<string, string> {
    if (!this.options["connect.meta.data"]) return new Map();
    return new Map(entries.filter((entry): entry is [string, string] => entry[1] !== null));
  }

  private recordShape(type: RecordType): Shape {
    const readers = type.fields.map((field) =>
      this.reader(field.type, {
        fieldDefault: field.default,
        fieldParameters: field.attributes.get("connect.parameters"),
      })
    );
    const fields = readers.map(({ schema }, index) => ({ name: type.fields[index].name, schema }));
    const parameters = this.metadata([
      [Parameter.recordDoc, type.doc],
      ...type.fields.map(({ name, doc }) => [Parameter.fieldDocPrefix + name, doc] as const),
    ]);
    return {
      schema: { type: "struct", optional: false, fields, parameters },
      bind: (schema) => (input) => {
        input.countFields(readers.length);
        return new Struct(schema as StructSchema, readers.map(({ read }) => read(input)));
      },
    };
  }

  private unionShape({ branches: members }: UnionType): Shape {
    const fields: Field[] = [];
    const names = new Set<string>();
    const choices = members.map((member) => {
      if (member.kind === "null") return null;
      const full = fullName(member);
      const name = this.options["enhanced.avro.schema.support"] ? full : simpleName(full);
      if (names.has(name)) {
        throw new DataError(
          `two members of a union are named ${name}. Set enhanced.avro.schema.support=true.`,
        );
      }
      names.add(name);
      const { schema, read } = this.reader(member, { optional: true });
      return { index: fields.push({ name, schema }) - 1, read };
    });
    const bind = (schema: Schema): Read => (input) => {
      const choice = input.choice(choices);
      if (choice === null) return null;
      input.countFields(fields.length);
      const values = fields.map((_, index) => index === choice.index ? choice.read(input) : null);
      return new Struct(schema as StructSchema, values);
    };
    const optional = choices.includes(null);
    return { schema: { type: "struct", optional, name: TypeName.union, fields }, bind };
  }
}

/** `version` is the subject's version, which applies unless the type has its own. Throws `DataError`. */
export function compileReader(
  type: AvroType,
  options: AvroOptions,
  version: number | null,
): AvroReader {
  return new ReaderCompiler(options).reader(type, { version });
}
