/** Compiles a writer's and a reader's Avro schema to a function that decodes values (schema resolution). */
import { AvroInput } from "../../../lib/avro/input.ts";
import {
  type ArrayType,
  type AvroType,
  type EnumType,
  type Field,
  fullName,
  type MapType,
  type RecordType,
  simpleName,
  type UnionType,
} from "../../../lib/avro/types.ts";
import { setOwnProperty } from "../../../lib/collections/own_property.ts";
import { decodeUtf8 } from "../utf8.ts";
import { defaultOf, DEPTH_MAX, isWrappedUnion, unitOf } from "./schema.ts";
import { compileWriter } from "./writer.ts";

const invalidData = (reason: string): Error => new RangeError(`Invalid Avro data: ${reason}`);

class Input extends AvroInput {
  /** The number of records that are being read. */
  depth = 0;

  protected invalid(reason: string): Error {
    return invalidData(reason);
  }

  string(): string {
    return decodeUtf8(this.view(this.int()));
  }
}

type Read = (input: Input) => unknown;

/** The reader's types that can hold each type of the writer, apart from the same one. */
const PROMOTIONS: Readonly<Record<string, readonly string[]>> = {
  int: ["long", "float", "double"],
  long: ["float", "double"],
  float: ["double"],
  string: ["bytes"],
  bytes: ["string"],
};

/** Only values that take the failing path are undecodable, as in Java. */
function failing(reason: string): Read {
  return () => {
    throw new TypeError(`The writer's Avro schema does not match the codec's: ${reason}`);
  };
}

function isSameType(writer: AvroType, reader: AvroType): boolean {
  if (writer.kind !== reader.kind) return false;
  if (!("name" in writer && "name" in reader)) return true;
  if (writer.kind === "fixed" && reader.kind === "fixed" && writer.size !== reader.size) {
    return false;
  }
  return [reader.name, ...reader.aliases].map(simpleName).includes(writer.name);
}

const isPromoted = (writer: AvroType, reader: AvroType) =>
  PROMOTIONS[writer.kind]?.includes(reader.kind) === true;

function readSafeLong(input: Input): number {
  const value = input.long();
  if (typeof value === "number") return value;
  throw new RangeError(
    `The Avro long ${value} is too large for a number: set the codec's option { longs: "bigint" }, ` +
      "or omit the field from its schema",
  );
}

function readEnum(writer: EnumType, reader: EnumType): Read {
  const known = new Set(reader.symbols);
  const symbols = writer.symbols.map((written): Read => {
    const symbol = known.has(written) ? written : reader.default;
    return symbol === null ? failing(`${fullName(reader)} has no symbol ${written}`) : () => symbol;
  });
  return (input) => input.choice(symbols)(input);
}

class Resolver {
  /** The records that are compiled or being compiled, which ends the recursion of recursive types. */
  private readonly records = new Map<RecordType, Map<RecordType, Read>>();
  /** Reads the fields that the reader lacks. Their longs may have any size. */
  private readonly skipper: Resolver;

  constructor(private readonly longs: "number" | "bigint") {
    this.skipper = longs === "bigint" ? this : new Resolver("bigint");
  }

  /** `location` names the field in errors. */
  compile(writer: AvroType, reader: AvroType, location: string): Read {
    if (writer.kind === "union") {
      // A skipped field is resolved against itself, and a search for each branch would take quadratic time.
      const branches = writer.branches.map((branch) =>
        writer === reader
          ? this.asBranch(branch, branch, writer, location)
          : this.compile(branch, reader, location)
      );
      return (input) => input.choice(branches)(input);
    }
    const read = reader.kind === "union"
      ? this.intoUnion(writer, reader, location)
      : (isSameType(writer, reader) || isPromoted(writer, reader)) &&
        this.matched(writer, reader, location);
    return read || failing(`${location} is ${fullName(writer)}, not ${fullName(reader)}`);
  }

  private intoUnion(writer: AvroType, union: UnionType, location: string): Read | false {
    const { branches } = union;
    const same = branches.filter((branch) => isSameType(writer, branch));
    const branch = same.find((branch) => fullName(branch) === fullName(writer)) ?? same[0] ??
      branches.find((branch) => isPromoted(writer, branch));
    return branch !== undefined && this.asBranch(writer, branch, union, location);
  }

  private asBranch(writer: AvroType, branch: AvroType, union: UnionType, location: string): Read {
    const read = this.matched(writer, branch, location);
    const name = fullName(branch);
    return isWrappedUnion(union) && branch.kind !== "null"
      ? (input) => ({ [name]: read(input) })
      : read;
  }

  private matched(writer: AvroType, reader: AvroType, location: string): Read {
    // Java ignores this mismatch, and so returns a number that is off by a power of ten.
    const [written, expected] = [writer, reader].map(unitOf);
    if (written && expected && written !== expected) {
      return failing(`${location} is ${written}, not ${expected}`);
    }
    switch (writer.kind) {
      case "null":
        return () => null;
      case "boolean":
        return (input) => input.boolean();
      case "int":
      case "long":
        if (reader.kind === "int") return (input) => input.int();
        if (reader.kind !== "long") return (input) => Number(input.long());
        return this.longs === "bigint" ? (input) => BigInt(input.long()) : readSafeLong;
      case "float":
        return (input) => input.float();
      case "double":
        return (input) => input.double();
      case "string":
      case "bytes":
        if (reader.kind === "string") return (input) => input.string();
        return (input) => input.bytes();
      case "fixed":
        return (input) => input.bytes(writer.size);
      case "enum":
        return readEnum(writer, reader as EnumType);
      case "array":
        return readArray(
          this.compile(writer.items, (reader as ArrayType).items, `an item of ${location}`),
        );
      case "map":
        return readMap(
          this.compile(writer.values, (reader as MapType).values, `an item of ${location}`),
        );
      default:
        return this.record(writer as RecordType, reader as RecordType);
    }
  }

  private record(writer: RecordType, reader: RecordType): Read {
    const known = this.records.get(writer) ?? new Map<RecordType, Read>();
    if (known.has(reader)) return known.get(reader)!;
    const steps: { readonly name: string | undefined; readonly read: Read }[] = [];
    // The template gives the fields the reader's order, so that JSON of the value does not depend on the writer.
    const template = Object.fromEntries(reader.fields.map(({ name }) => [name, null]));
    const readRecord: Read = (input) => {
      if (++input.depth > DEPTH_MAX) {
        throw invalidData(`it has more than ${DEPTH_MAX} levels of records`);
      }
      input.countFields(writer.fields.length);
      const record = { ...template };
      for (const { name, read } of steps) {
        const value = read(input);
        if (name !== undefined) setOwnProperty(record, name, value);
      }
      input.depth--;
      return record;
    };
    this.records.set(writer, known.set(reader, readRecord));

    const byName = new Map(reader.fields.map((field) => [field.name, field]));
    const missing = new Set(reader.fields);
    const writtenNames = new Set(writer.fields.map(({ name }) => name));
    for (const { name, type } of writer.fields) {
      const field = byName.get(name) ??
        [...missing].find((field) => field.aliases.includes(name) && !writtenNames.has(field.name));
      if (field !== undefined) missing.delete(field);
      const resolver = field === undefined ? this.skipper : this;
      const read = resolver.compile(type, field?.type ?? type, `${fullName(reader)}.${name}`);
      steps.push({ name: field?.name, read });
    }
    for (const field of missing) {
      steps.push({ name: field.name, read: this.fallback(reader, field) });
    }
    return readRecord;
  }

  /** Decodes the default for each record, so that records never share a mutable value. */
  private fallback(record: RecordType, field: Field): Read {
    const location = `${fullName(record)}.${field.name}`;
    const value = defaultOf(field);
    if (value === undefined) return failing(`${location} is missing, and has no default`);
    const bytes = compileWriter(field.type, "bigint")(value);
    const read = this.compile(field.type, field.type, location);
    return () => read(new Input(bytes));
  }
}

function readArray(read: Read): Read {
  return (input) => {
    const items: unknown[] = [];
    for (let count = input.block(); count > 0; count = input.block()) {
      while (count-- > 0) items.push(read(input));
    }
    return items;
  };
}

function readMap(read: Read): Read {
  return (input) => {
    const map: Record<string, unknown> = {};
    for (let count = input.block(); count > 0; count = input.block()) {
      while (count-- > 0) setOwnProperty(map, input.string(), read(input));
    }
    return map;
  };
}

/** The function returns plain objects and copies of bytes. */
export function compileReader(
  writer: AvroType,
  reader: AvroType,
  longs: "number" | "bigint",
): (bytes: Uint8Array) => unknown {
  const read = new Resolver(longs).compile(writer, reader, "the value");
  return (bytes) => {
    const input = new Input(bytes);
    const value = read(input);
    if (input.remaining > 0) throw invalidData(`${input.remaining} bytes follow the value`);
    return value;
  };
}
