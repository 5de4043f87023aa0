/**
 * What protoc refuses beyond the grammar: a schema that no generated code could use. Schemas that are stored
 * already pass, as Confluent's registry looks for little of this.
 */
import { InvalidSchemaError } from "../parsed_schema.ts";
import {
  type EnumElement,
  type FieldElement,
  fieldsOf,
  type FileElement,
  groupsOf,
  isEnabled,
  mapTypes,
  type MessageElement,
  type Reserved,
  SCALARS,
  TAG_MAX,
  type TagRange,
} from "./syntax/elements.ts";
import { featureOf, isEdition } from "./syntax/features.ts";
import { join } from "./types.ts";

/** Protobuf keeps these numbers for itself. */
const OWN_TAGS: TagRange = { start: 19_000, end: 19_999, isRange: true };
const NO_KEYS = ["bytes", "double", "float"];

function fail(place: string, message: string): never {
  throw new InvalidSchemaError(`${place}: ${message}`);
}

function isWithin(tag: number, { start, end }: TagRange): boolean {
  return tag >= start && tag <= end;
}

/** Refuses a name that is there twice. */
class Names {
  readonly #names = new Set<string>();

  constructor(readonly place: string) {}

  add(name: string, what: string): void {
    if (this.#names.has(name)) fail(this.place, `"${name}" is there twice (the second is ${what})`);
    this.#names.add(name);
  }
}

class Checker {
  readonly isProto3: boolean;

  constructor(readonly file: FileElement) {
    this.isProto3 = file.syntax === "proto3";
  }

  check(): void {
    const { file } = this;
    const names = new Names(file.package ?? "the schema");
    for (const { name } of file.services) names.add(name, "a service");
    this.types(file, names, file.package ?? "");
    for (const { fields } of file.extends) {
      for (const field of fields) names.add(field.name, "an extension");
    }
  }

  types(parent: FileElement | MessageElement, names: Names, scope: string): void {
    const groups = groupsOf(parent);
    if (groups.length > 0 && this.isProto3) fail(names.place, "proto3 has no groups");
    if (groups.length > 0 && isEdition(this.file.syntax)) {
      fail(names.place, "editions have no groups: use features.message_encoding = DELIMITED");
    }
    for (const type of [...parent.types, ...groups]) {
      names.add(type.name, `${type.kind === "enum" ? "an" : "a"} ${type.kind}`);
      const place = join(scope, type.name);
      if (type.kind === "message") this.message(type, place);
      else {
        this.enum(type, place);
        // Values of an enum are named beside it, not within.
        for (const { name } of type.values) names.add(name, `a value of ${type.name}`);
      }
    }
  }

  message(message: MessageElement, place: string): void {
    const names = new Names(place);
    const { oneofs } = message;
    const members = fieldsOf(message);
    for (const { name } of members) names.add(name, "a field");
    for (const { name, fields } of oneofs) {
      names.add(name, "a oneof");
      if (fields.length === 0) fail(place, `the oneof ${name} has no field`);
    }
    this.types(message, names, place);
    const tags = new Map<number, string>();
    const extensions = message.extensions.flatMap(({ ranges }) => ranges);
    for (const { name, tag } of members) {
      if (tag < 1 || tag > TAG_MAX) {
        fail(place, `the number of ${name} has to be from 1 to ${TAG_MAX}, and is ${tag}`);
      }
      if (isWithin(tag, OWN_TAGS)) {
        fail(place, `protobuf keeps 19000 to 19999 for itself: ${name} = ${tag}`);
      }
      const other = tags.get(tag);
      if (other !== undefined) fail(place, `${other} and ${name} have the same number, ${tag}`);
      tags.set(tag, name);
      if (extensions.some((range) => isWithin(tag, range))) {
        fail(place, `the number of ${name} is one for extensions, ${tag}`);
      }
    }
    checkReserved(message.reserved, members, place);
    for (const field of message.fields) this.field(field, place);
    if (this.isProto3 && extensions.length > 0) fail(place, "proto3 has no extensions of messages");
  }

  field({ name, type, defaultValue }: FieldElement, place: string): void {
    const key = mapTypes(type)?.[0];
    if (key !== undefined && (!SCALARS.has(key) || NO_KEYS.includes(key))) {
      fail(place, `${name} cannot have keys of the type ${key}`);
    }
    if (this.isProto3 && defaultValue !== undefined) {
      fail(place, `proto3 has no default values: ${name}`);
    }
  }

  enum({ values, reserved, options }: EnumElement, place: string): void {
    if (values.length === 0) fail(place, "an enum has at least one value");
    const isOpen = this.isProto3 ||
      isEdition(this.file.syntax) && featureOf("enum_type", options, this.file) !== "CLOSED";
    if (isOpen && values[0].tag !== 0) {
      fail(place, `the first value has to be 0, and ${values[0].name} is ${values[0].tag}`);
    }
    checkReserved(reserved, values, place);
    if (isEnabled(options, "allow_alias")) return;
    const tags = new Map<number, string>();
    for (const { name, tag } of values) {
      const other = tags.get(tag);
      if (other !== undefined) {
        fail(place, `${other} and ${name} are both ${tag}: set allow_alias if that is meant`);
      }
      tags.set(tag, name);
    }
  }
}

function checkReserved(
  reserved: readonly Reserved[],
  members: readonly { readonly name: string; readonly tag: number }[],
  place: string,
): void {
  const values = reserved.flat();
  const names = new Set(values.filter((value) => typeof value === "string"));
  const ranges = values.filter((value) => typeof value !== "string");
  for (const { name, tag } of members) {
    if (names.has(name)) fail(place, `the name ${name} is reserved`);
    if (ranges.some((range) => isWithin(tag, range))) {
      fail(place, `the number of ${name} is reserved, ${tag}`);
    }
  }
}

/** Throws `InvalidSchemaError`. */
export function checkFile(file: FileElement): void {
  new Checker(file).check();
}
