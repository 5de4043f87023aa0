/** Encodes and decodes Protobuf payloads: the message indexes, followed by the message. */
import type { JsonShape } from "../../json_shape.ts";
import { SchemaDataError } from "../../parsed_schema.ts";
import type { FileElement, MessageElement, TypeElement } from "../syntax/elements.ts";
import { builtInFile } from "../known_types.ts";
import {
  BinaryReader,
  BinaryWriter,
  type DescField,
  type DescMessage,
  fromBinary,
  type JsonValue,
  type Registry,
  ScalarType,
  toBinary,
  toJson,
} from "../runtime.ts";
import { join, mapTypeOf, type Types } from "../types.ts";
import { createDataRegistry } from "./data_registry.ts";
import { readJsonMessage } from "./json_input.ts";
import { ProtobufShapes } from "./shape.ts";

/** Messages are shared, so a small schema can expand to a huge value. */
const VALUES_MAX = 2_000;

/** No schema nests messages this deeply. */
const INDEXES_MAX = 100;
/** How many message names an error lists. */
const LISTED_NAMES_MAX = 20;

const UNKNOWN_ANY_TYPE = /Any (?:to|from) JSON: "?(.*?)"? is not in the type registry$/;

function filterMessages(types: readonly TypeElement[]): readonly MessageElement[] {
  return types.filter((type) => type.kind === "message");
}

/**
 * Returns the file that defines the messages. A file that contains only one public import delegates
 * to it.
 */
export function definingFile(
  file: FileElement,
  references: ReadonlyMap<string, FileElement>,
): FileElement {
  const { types, imports, services, extends: extensions, publicImports } = file;
  const isEmpty = [types, imports, services, extensions].every((elements) => elements.length === 0);
  if (!isEmpty || publicImports.length !== 1) return file;
  const [path] = publicImports;
  return references.get(path) ?? builtInFile(path) ?? file;
}

/** The message indexes of the wire format by full name, in declaration order and without map entries. */
export function messageIndexes(file: FileElement): Map<string, readonly number[]> {
  const found = new Map<string, readonly number[]>();
  const visit = (types: readonly TypeElement[], scope: string, path: readonly number[]) => {
    for (const [index, message] of filterMessages(types).entries()) {
      if (mapTypeOf(message) !== undefined) continue;
      const name = join(scope, message.name);
      found.set(name, [...path, index]);
      visit(message.types, name, [...path, index]);
    }
  };
  visit(file.types, file.package ?? "", []);
  return found;
}

/** Encodes and decodes the messages of one file. */
export class ProtobufData {
  readonly #registry: Registry;
  readonly #definingFile: FileElement;
  readonly #shapes: ProtobufShapes;
  #indexes: ReadonlyMap<string, readonly number[]> | undefined;

  /** `references` is keyed by import path. */
  constructor(types: Types, references: ReadonlyMap<string, FileElement>) {
    this.#definingFile = definingFile(types.file, references);
    this.#registry = translateErrors(() => createDataRegistry(types, references));
    this.#shapes = new ProtobufShapes(this.#registry);
  }

  #message(indexes: readonly number[]): DescMessage {
    let { types } = this.#definingFile;
    const names: string[] = [];
    for (const index of indexes) {
      const message = filterMessages(types)[index];
      if (message === undefined) {
        throw new SchemaDataError(`the schema has no message at indexes [${indexes.join(", ")}]`);
      }
      names.push(message.name);
      types = message.types;
    }
    const name = join(this.#definingFile.package, ...names);
    const found = this.#registry.getMessage(name);
    if (found === undefined) throw new SchemaDataError(`the schema has no message ${name}`);
    return found;
  }

  /** Reads the message indexes, and returns the message type and the offset of its data. */
  #readIndexes(payload: Uint8Array): { readonly message: DescMessage; readonly start: number } {
    const reader = new BinaryReader(payload);
    const count = reader.sint32();
    if (count < 0 || count > INDEXES_MAX) {
      throw new SchemaDataError("the data does not start with valid message indexes");
    }
    // The common case, the first message, is encoded as a single 0.
    const indexes = count === 0 ? [0] : Array.from({ length: count }, () => reader.sint32());
    return { message: this.#message(indexes), start: reader.pos };
  }

  /**
   * Returns the full name of a payload's message. Falls back to the first message if the indexes
   * are invalid, and to null if the schema has no messages.
   */
  messageName(payload: Uint8Array): string | null {
    for (const find of [() => this.#readIndexes(payload).message, () => this.#message([0])]) {
      try {
        return translateErrors(find).typeName;
      } catch (error) {
        if (!(error instanceof SchemaDataError)) throw error;
      }
    }
    return null;
  }

  toJson(payload: Uint8Array): string {
    return translateErrors(() => {
      const { message, start } = this.#readIndexes(payload);
      const data = fromBinary(message, payload.subarray(start));
      const options = { registry: this.#registry, alwaysEmitImplicit: true };
      const replacer = mayContainNegativeZero(payload) ? keepNegativeZero : undefined;
      return JSON.stringify(toJson(message, data, options), replacer);
    });
  }

  jsonShape(payload: Uint8Array): JsonShape | null {
    return this.#shapes.of(translateErrors(() => this.#readIndexes(payload).message));
  }

  #indexesOf(name: string): readonly number[] {
    const all = this.#indexes ??= messageIndexes(this.#definingFile);
    const indexes = all.get(name.replace(/^\./, ""));
    if (indexes !== undefined) return indexes;
    const names = [...all.keys()];
    const listed = names.slice(0, LISTED_NAMES_MAX).join(", ");
    const more = names.length > LISTED_NAMES_MAX ? ", ..." : "";
    throw new SchemaDataError(
      `message "${name}" not found in the schema; its messages are: ${listed || "none"}${more}`,
    );
  }

  example(nowMs: number, name?: string): string {
    const indexes = name === undefined ? [0] : this.#indexesOf(name);
    return protobufExample(this.#message(indexes), nowMs);
  }

  /** Encodes the message with this full name (default: the first message). */
  fromJson(json: string, name?: string): Uint8Array {
    return translateErrors(() => {
      const indexes = name === undefined ? [0] : this.#indexesOf(name);
      const message = this.#message(indexes);
      const data = toBinary(message, readJsonMessage(message, json, this.#registry));
      const writer = new BinaryWriter();
      const isFirst = indexes.length === 1 && indexes[0] === 0;
      for (const value of isFirst ? [0] : [indexes.length, ...indexes]) writer.sint32(value);
      return writer.raw(data).finish();
    });
  }
}

/** As a float or a double, -0 ends with the bytes 00 00 00 80. */
function mayContainNegativeZero(bytes: Uint8Array): boolean {
  for (let at = bytes.indexOf(0x80, 3); at !== -1; at = bytes.indexOf(0x80, at + 1)) {
    if ((bytes[at - 1] | bytes[at - 2] | bytes[at - 3]) === 0) return true;
  }
  return false;
}

/** `JSON.stringify` writes -0 as 0, which is a different value on the wire. */
function keepNegativeZero(_key: string, value: unknown): unknown {
  return Object.is(value, -0)
    ? (JSON as JSON & { rawJSON(text: string): unknown }).rawJSON("-0.0")
    : value;
}

/**
 * The library reports invalid data with plain `Error`s, so this converts them to `SchemaDataError`.
 */
function translateErrors<T>(work: () => T): T {
  try {
    return work();
  } catch (error) {
    if (!(error instanceof Error) || error instanceof SchemaDataError) throw error;
    const url = UNKNOWN_ANY_TYPE.exec(error.message)?.[1];
    if (url === undefined) throw new SchemaDataError(error.message);
    throw new SchemaDataError(
      `a google.protobuf.Any contains "${url}", which neither the schema nor its references define: ` +
        "add that message's schema as a reference",
    );
  }
}

/** Returns undefined for the well-known types that have no obvious example. */
function wellKnownExample({ name, fields }: DescMessage, nowMs: number): JsonValue | undefined {
  if (name === "Timestamp") return new Date(nowMs).toISOString();
  if (name === "Duration") return "0s";
  if (name === "Struct" || name === "Empty") return {};
  const isWrapper = fields.length === 1 && fields[0].name === "value";
  return isWrapper ? scalarExample(fields[0].scalar) : undefined;
}

function scalarExample(type: ScalarType | undefined): JsonValue {
  if (type === ScalarType.STRING) return "text";
  if (type === ScalarType.BYTES) return "";
  return type === ScalarType.BOOL ? false : 0;
}

/**
 * Generates example data for a Protobuf message, in its JSON form. Sets one field of each oneof, and
 * omits recursive fields. Throws `SchemaDataError` if it would be too large.
 */
function protobufExample(root: DescMessage, nowMs: number): string {
  let values = 0;
  const ofField = (field: DescField, enclosing: readonly DescMessage[]): JsonValue | undefined => {
    if (++values > VALUES_MAX) throw new SchemaDataError("the schema is too large for an example");
    if (field.fieldKind === "map") return {};
    const value = field.message !== undefined
      ? ofMessage(field.message, enclosing)
      : field.enum?.values[0].name ?? scalarExample(field.scalar);
    if (field.fieldKind !== "list") return value;
    return value === undefined ? [] : [value];
  };
  const ofMessage = (
    type: DescMessage,
    enclosing: readonly DescMessage[],
  ): JsonValue | undefined => {
    if (enclosing.includes(type)) return undefined;
    if (type.typeName.startsWith("google.protobuf.")) return wellKnownExample(type, nowMs);
    const entries = type.fields
      .filter((field) => field.oneof === undefined || field.oneof.fields[0] === field)
      .map((field) => [field.jsonName, ofField(field, [...enclosing, type])]);
    return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
  };
  return JSON.stringify(ofMessage(root, []) ?? {});
}
