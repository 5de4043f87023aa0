/** Resolves a declaration for one version. Shared by the compiler and the interpreter. */
import {
  type Field,
  type Fields,
  type Message,
  type RawTaggedField,
  type Struct,
} from "../schema/schema.ts";
import { hasVersion, parseVersions } from "../schema/versions.ts";
import { EncodeError } from "./writer.ts";
import { ZERO_UUID } from "./uuid.ts";

/** Whether decoding an array element of this kind allocates an object or a string. */
export function allocates({ kind }: Field): boolean {
  return kind === "struct" || kind === "string";
}

/** A field resolved for one version. */
export interface FieldShape {
  readonly name: string;
  readonly field: Field;
  /** Whether the field exists in this version. */
  readonly present: boolean;
  readonly nullable: boolean;
  /** The field's tag, or -1 if it is not a tagged field in this version. */
  readonly tag: number;
  /** Whether lengths are compact. */
  readonly compact: boolean;
}

export interface StructShape {
  readonly name: string;
  readonly version: number;
  readonly flexible: boolean;
  /** All declared fields, in schema order. */
  readonly fields: readonly FieldShape[];
  /** The untagged fields, in wire order. */
  readonly plain: readonly FieldShape[];
  /** Tagged fields by ascending tag. */
  readonly tagged: readonly FieldShape[];
}

/** Resolves `struct` for one version of its message. */
export function shapeOf(struct: Struct, version: number, flexible: boolean): StructShape {
  const fields = Object.entries(struct.fields as Fields).map(([name, field]): FieldShape => {
    const present = hasVersion(parseVersions(field.versions), version);
    const tagged = field.tagged !== undefined &&
      hasVersion(parseVersions(field.tagged), version);
    return {
      name,
      field,
      present,
      nullable: field.nullable !== undefined &&
        hasVersion(parseVersions(field.nullable), version),
      tag: present && tagged ? field.tag! : -1,
      compact: flexible && field.flexible !== "none",
    };
  });
  return {
    name: struct.name,
    version,
    flexible,
    fields,
    plain: fields.filter((f) => f.present && f.tag < 0),
    tagged: fields.filter((f) => f.present && f.tag >= 0).sort((a, b) => a.tag - b.tag),
  };
}

/** Whether the message is flexible (KIP-482) in this version. */
export function isFlexible(message: Message, version: number): boolean {
  return hasVersion(parseVersions(message.flexible), version);
}

/** Throws if the message does not have this version. */
export function requireVersion(message: Message, version: number): void {
  if (!hasVersion(parseVersions(message.versions), version)) {
    throw new EncodeError(`${message.name} has no version ${version}`);
  }
}

/** Returns a field's default value. Arrays and structs are newly allocated. */
export function defaultOf(field: Field): unknown {
  if (field.default !== undefined) return field.default;
  switch (field.kind) {
    case "bool":
      return false;
    case "wideInt64":
      return 0n;
    case "uuid":
      return ZERO_UUID;
    case "string":
      return "";
    case "bytes":
    case "records":
      return new Uint8Array(0);
    case "array":
      return [];
    case "struct":
      return defaultStruct(field.struct!);
    default:
      return 0;
  }
}

/** A struct with every field at its default. */
export function defaultStruct(struct: Struct): Record<string, unknown> {
  const value: Record<string, unknown> = {};
  const { fields } = struct;
  for (const name in fields) value[name] = defaultOf(fields[name]);
  value.unknownTaggedFields = undefined;
  return value;
}

/** Whether a value is the field's default; `undefined` always is. */
export function isDefault(field: Field, value: unknown): boolean {
  if (value === undefined || value === field.default) return true;
  if (field.default === null || value === null) return false;
  switch (field.kind) {
    case "bytes":
    case "records":
      return (value as { byteLength: number }).byteLength === 0;
    case "array":
      return (value as unknown[]).length === 0;
    case "struct":
      return isDefaultStruct(field.struct!, value as Record<string, unknown>);
    default:
      return value === defaultOf(field);
  }
}

/** Whether every field of a struct has its default value and there are no unknown tagged fields. */
export function isDefaultStruct(struct: Struct, value: Record<string, unknown>): boolean {
  const unknown = value.unknownTaggedFields as RawTaggedField[] | undefined;
  if (unknown !== undefined && unknown.length > 0) return false;
  return Object.entries(struct.fields).every(([name, field]) => isDefault(field, value[name]));
}
