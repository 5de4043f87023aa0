/**
 * The semantic checks of protoc, which reject schemas that no generated code could use. Stored
 * schemas are exempt, because Confluent Schema Registry performs few of these checks.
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

/** The field numbers that are reserved for the Protobuf implementation. */
const IMPLEMENTATION_TAGS: TagRange = { start: 19_000, end: 19_999, isRange: true };
const INVALID_KEY_TYPES = ["bytes", "double", "float"];

function fail(location: string, message: string): never {
  throw new InvalidSchemaError(`${location}: ${message}`);
}

function isWithin(tag: number, { start, end }: TagRange): boolean {
  return tag >= start && tag <= end;
}

/** Returns the members whose numbers are in one of the ranges, without comparing every pair. */
function membersWithin<T extends { readonly tag: number }>(
  members: readonly T[],
  ranges: readonly TagRange[],
): Set<T> {
  const sorted = ranges.toSorted((a, b) => a.start - b.start);
  let next = 0;
  return new Set(
    members.toSorted((a, b) => a.tag - b.tag).filter(({ tag }) => {
      while (next < sorted.length && sorted[next].end < tag) next++;
      return next < sorted.length && isWithin(tag, sorted[next]);
    }),
  );
}

/** Rejects duplicate names. */
class Names {
  readonly #names = new Set<string>();

  constructor(readonly location: string) {}

  add(name: string, what: string): void {
    if (this.#names.has(name)) {
      fail(this.location, `"${name}" is already defined (redefined as ${what})`);
    }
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
    if (groups.length > 0 && this.isProto3) {
      fail(names.location, "groups are not supported in proto3");
    }
    if (groups.length > 0 && isEdition(this.file.syntax)) {
      fail(
        names.location,
        "groups are not supported in editions: use features.message_encoding = DELIMITED",
      );
    }
    for (const type of [...parent.types, ...groups]) {
      names.add(type.name, `${type.kind === "enum" ? "an" : "a"} ${type.kind}`);
      const location = join(scope, type.name);
      if (type.kind === "message") this.message(type, location);
      else {
        this.enum(type, location);
        // Enum values are siblings of their enum, not children.
        for (const { name } of type.values) names.add(name, `a value of ${type.name}`);
      }
    }
  }

  message(message: MessageElement, location: string): void {
    const names = new Names(location);
    const { oneofs } = message;
    const members = fieldsOf(message);
    for (const { name } of members) names.add(name, "a field");
    for (const { name, fields } of oneofs) {
      names.add(name, "a oneof");
      if (fields.length === 0) fail(location, `oneof ${name} must have at least one field`);
    }
    this.types(message, names, location);
    const tags = new Map<number, string>();
    const extensions = message.extensions.flatMap(({ ranges }) => ranges);
    const inExtensions = membersWithin(members, extensions);
    for (const member of members) {
      const { name, tag } = member;
      if (tag < 1 || tag > TAG_MAX) {
        fail(location, `the field number of ${name} must be between 1 and ${TAG_MAX}, got ${tag}`);
      }
      if (isWithin(tag, IMPLEMENTATION_TAGS)) {
        fail(location, `field numbers 19000 to 19999 are reserved for Protobuf: ${name} = ${tag}`);
      }
      const other = tags.get(tag);
      if (other !== undefined) fail(location, `${other} and ${name} have the same number, ${tag}`);
      tags.set(tag, name);
      if (inExtensions.has(member)) {
        fail(location, `field ${name} uses number ${tag}, which is in an extension range`);
      }
    }
    checkReserved(message.reserved, members, location);
    for (const field of message.fields) this.field(field, location);
    if (this.isProto3 && extensions.length > 0) {
      fail(location, "extension ranges are not allowed in proto3");
    }
  }

  field({ name, type, defaultValue }: FieldElement, location: string): void {
    const key = mapTypes(type)?.[0];
    if (key !== undefined && (!SCALARS.has(key) || INVALID_KEY_TYPES.includes(key))) {
      fail(location, `map ${name} cannot have keys of type ${key}`);
    }
    if (this.isProto3 && defaultValue !== undefined) {
      fail(location, `explicit default values are not allowed in proto3: ${name}`);
    }
  }

  enum({ values, reserved, options }: EnumElement, location: string): void {
    if (values.length === 0) fail(location, "an enum must have at least one value");
    const isOpen = this.isProto3 ||
      isEdition(this.file.syntax) && featureOf("enum_type", options, this.file) !== "CLOSED";
    if (isOpen && values[0].tag !== 0) {
      fail(location, `the first enum value must be 0, but ${values[0].name} is ${values[0].tag}`);
    }
    checkReserved(reserved, values, location);
    if (isEnabled(options, "allow_alias")) return;
    const tags = new Map<number, string>();
    for (const { name, tag } of values) {
      const other = tags.get(tag);
      if (other !== undefined) {
        fail(location, `${other} and ${name} are both ${tag}: set allow_alias if this is intended`);
      }
      tags.set(tag, name);
    }
  }
}

function checkReserved(
  reserved: readonly Reserved[],
  members: readonly { readonly name: string; readonly tag: number }[],
  location: string,
): void {
  const values = reserved.flat();
  const names = new Set(values.filter((value) => typeof value === "string"));
  const ranges = values.filter((value) => typeof value !== "string");
  const inRanges = membersWithin(members, ranges);
  for (const member of members) {
    const { name, tag } = member;
    if (names.has(name)) fail(location, `the name ${name} is reserved`);
    if (inRanges.has(member)) {
      fail(location, `${name} uses reserved number ${tag}`);
    }
  }
}

/** Throws `InvalidSchemaError`. */
export function checkFile(file: FileElement): void {
  new Checker(file).check();
}
