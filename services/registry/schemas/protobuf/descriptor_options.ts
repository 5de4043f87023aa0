/** Encodes options for a descriptor. Built-in options are fields of the options message, custom ones extensions. */
import { InvalidSchemaError } from "../parsed_schema.ts";
import {
  type EnumElement,
  isEnabled,
  type OptionElement,
  type OptionScalar,
  type OptionValue,
  SCALARS,
} from "./syntax/elements.ts";
import { findMember, isDelimited, type Member, typeOf, withoutCleared } from "./option_members.ts";
import { toValueList } from "./syntax/parse_options.ts";
import { parseInteger } from "./syntax/reader.ts";
import {
  BinaryWriter,
  type DescMessage,
  fromBinary,
  type MessageShape,
  WireType,
} from "./runtime.ts";
import { stringToBytes } from "./syntax/strings.ts";
import type { TypeInfo, Types } from "./types.ts";

/** A key in text format (`field` or `[extension]`) and its value. */
type Entry = readonly [key: string, value: OptionValue];

const BOOLEANS: ReadonlyMap<string, boolean> = new Map([
  ...["true", "True", "t", "1"].map((text) => [text, true] as const),
  ...["false", "False", "f", "0"].map((text) => [text, false] as const),
]);

/** The value of a floating-point literal; undefined for other text. */
export function parseFloatLiteral(text: string): number | undefined {
  const sign = text.startsWith("-") ? -1 : 1;
  const digits = text.replace(/^[-+]/, "").toLowerCase();
  if (digits === "nan") return NaN;
  if (digits === "inf" || digits === "infinity") return sign * Infinity;
  const value = Number(parseInteger(digits) ?? digits.replace(/f$/, ""));
  return Number.isNaN(value) || digits === "" ? undefined : sign * value;
}

function isInRange(value: bigint, type: string): boolean {
  const bits = type.endsWith("32") ? 32 : 64;
  const isUnsigned = type.startsWith("u") || type.startsWith("f");
  return value === (isUnsigned ? BigInt.asUintN(bits, value) : BigInt.asIntN(bits, value));
}

/** Returns false, and writes nothing, if the value does not match the type. */
function writeScalar(
  writer: BinaryWriter,
  tag: number,
  type: string,
  { kind, text }: OptionScalar,
) {
  if (type === "string" || type === "bytes") {
    if (kind !== "string" && type === "bytes") return false;
    writer.tag(tag, WireType.LengthDelimited).bytes(stringToBytes(text));
  } else if (type === "bool") {
    const value = BOOLEANS.get(text);
    if (value === undefined) return false;
    writer.tag(tag, WireType.Varint).bool(value);
  } else if (type === "double" || type === "float") {
    const value = parseFloatLiteral(text);
    if (value === undefined) return false;
    if (type === "double") writer.tag(tag, WireType.Bit64).double(value);
    else writer.tag(tag, WireType.Bit32).float(Math.fround(value));
  } else {
    const value = parseInteger(text);
    if (value === undefined || !isInRange(value, type)) return false;
    const is32 = type.endsWith("32");
    writer.tag(
      tag,
      !type.includes("fixed") ? WireType.Varint : is32 ? WireType.Bit32 : WireType.Bit64,
    );
    if (is32) writer[type as "int32"](Number(value));
    else writer[type as "int64"](value);
  }
  return true;
}

function enumNumber({ values }: EnumElement, value: OptionScalar): OptionScalar {
  const enumValue = values.find(({ name }) => name === value.text);
  return enumValue === undefined ? value : { kind: "number", text: String(enumValue.tag) };
}

class OptionEncoder {
  constructor(readonly types: Types, readonly scope: string) {}

  entryOf({ name, isCustom, value }: OptionElement): Entry {
    if (isCustom) return [`[${name}]`, value];
    const dot = name.indexOf(".");
    if (dot === -1) return [name, value];
    const option = { name: name.slice(dot + 1), isCustom, value };
    return [name.slice(0, dot), { kind: "option", option }];
  }

  entriesOf(value: OptionValue): readonly Entry[] | undefined {
    if (value.kind === "option") return [this.entryOf(value.option)];
    return value.kind === "map" ? [...value.entries] : undefined;
  }

  /**
   * Like Confluent, the registry accepts options whose definition it does not have. They cannot be encoded and are
   * skipped, as are values that protoc would reject. `isStrict` rejects such built-in options instead.
   */
  message(type: TypeInfo, entries: readonly Entry[], isStrict: boolean): Uint8Array {
    const writer = new BinaryWriter();
    const assignments = entries.flatMap(([key, value]) => {
      if (key.includes("/")) this.any(writer, key.slice(1, -1), value);
      const member = findMember(this.types, type, key, this.scope);
      if (member === undefined && isStrict && !key.startsWith("[")) {
        throw new InvalidSchemaError(`unknown option "${key}" in ${type.element.name}`);
      }
      return member === undefined || !this.belongsTo(member, type) ? [] : [{ member, value }];
    });
    const sorted = withoutCleared(assignments, ({ member }) => member).sort((a, b) =>
      a.member.field.tag - b.member.field.tag
    );
    for (const same of Map.groupBy(sorted, ({ member }) => member.field).values()) {
      const [{ member }] = same;
      const values = same.flatMap(({ value }) => toValueList(value));
      const isChecked = isStrict && member.extension === undefined;
      if (this.field(writer, member, type, values, isChecked) || !isChecked) continue;
      throw new InvalidSchemaError(`invalid value for option "${member.field.name}"`);
    }
    return writer.finish();
  }

  belongsTo({ extension }: Member, { fullName }: TypeInfo): boolean {
    if (extension === undefined) return true;
    return this.types.extendeeOf(this.types.extension(`.${extension}`, "")!) === fullName;
  }

  any(writer: BinaryWriter, url: string, value: OptionValue): void {
    const type = this.types.type(`.${url.slice(url.lastIndexOf("/") + 1)}`, "");
    const entries = this.entriesOf(value);
    if (type === undefined || entries === undefined) return;
    writer.tag(1, WireType.LengthDelimited).string(url);
    writer.tag(2, WireType.LengthDelimited).bytes(this.message(type, entries, false));
  }

  /** Returns false if a value does not match the field's type. */
  field(
    writer: BinaryWriter,
    member: Member,
    parent: TypeInfo,
    values: readonly OptionValue[],
    isStrict: boolean,
  ): boolean {
    const { tag } = member.field;
    const type = typeOf(member, this.types);
    const element = type?.element;
    if (type === undefined || element?.kind === "enum") {
      if (type === undefined && !SCALARS.has(member.field.type)) return false;
      return values.every((value) => {
        if (!("text" in value)) return false;
        if (element?.kind !== "enum") return writeScalar(writer, tag, member.field.type, value);
        return writeScalar(writer, tag, "int32", enumNumber(element, value));
      });
    }
    const parts = values.map((value) => this.entriesOf(value));
    if (!parts.every((entries) => entries !== undefined)) return false;
    for (const entries of member.isRepeated || parts.length === 0 ? parts : [parts.flat()]) {
      const bytes = this.message(type, entries, isStrict);
      if (isEnabled(parent.element.options, "message_set_wire_format")) {
        writer.tag(1, WireType.StartGroup).tag(2, WireType.Varint).uint32(tag);
        writer.tag(3, WireType.LengthDelimited).bytes(bytes).tag(1, WireType.EndGroup);
      } else if (isDelimited(member, type, parent)) {
        writer.tag(tag, WireType.StartGroup).raw(bytes).tag(tag, WireType.EndGroup);
      } else writer.tag(tag, WireType.LengthDelimited).bytes(bytes);
    }
    return true;
  }
}

/** Undefined if there are no options. If `isStrict`, an invalid built-in option throws `InvalidSchemaError`. */
export function writeDescriptorOptions<Schema extends DescMessage>(
  schema: Schema,
  options: readonly OptionElement[],
  types: Types,
  scope: string,
  isStrict: boolean,
): MessageShape<Schema> | undefined {
  if (options.length === 0) return undefined;
  const encoder = new OptionEncoder(types, scope);
  const entries = options.map((option) => encoder.entryOf(option));
  const bytes = encoder.message(types.type(`.${schema.typeName}`, "")!, entries, isStrict);
  if (bytes.length === 0) return undefined;
  try {
    return fromBinary(schema, bytes);
  } catch (error) {
    // The schema has its own descriptor.proto, which gives a built-in option another type.
    throw new InvalidSchemaError(`invalid ${schema.name}: ${(error as Error).message}`);
  }
}
