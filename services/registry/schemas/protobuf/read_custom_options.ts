/** Decodes the custom options of a descriptor, using the extensions that the schema declares or imports. */
import { InvalidSchemaError } from "../parsed_schema.ts";
import {
  isEnabled,
  type OptionElement,
  type OptionScalar,
  type OptionValue,
  SCALARS,
} from "./syntax/elements.ts";
import { type Member, memberOf, membersOf, typeOf, withoutCleared } from "./option_members.ts";
import { BinaryReader, BinaryWriter, type Message, WireType } from "./runtime.ts";
import { bytesToString } from "./syntax/strings.ts";
import type { TypeInfo, Types } from "./types.ts";

/** An encoded field: `data` is what follows its tag. */
export type WireField = NonNullable<Message["$unknown"]>[number];

/** The same limit as for options in text. */
const NESTING_MAX = 100;

function wireFields(bytes: Uint8Array): WireField[] {
  const reader = new BinaryReader(bytes);
  const fields: WireField[] = [];
  while (reader.pos < reader.len) {
    const [no, wireType] = reader.tag();
    // The data of a group includes its end tag.
    if (wireType !== WireType.EndGroup) {
      fields.push({ no, wireType, data: reader.skip(wireType, no) });
    }
  }
  return fields;
}

function contentOf({ wireType, data }: WireField): Uint8Array {
  return wireType === WireType.LengthDelimited ? new BinaryReader(data).bytes() : data;
}

/** A message set stores each extension as group 1, with the number in field 2 and the message in field 3. */
function fromSetItem(item: WireField): WireField {
  if (item.no !== 1) return item;
  const fields = wireFields(item.data);
  const [number, message] = [2, 3].map((fieldNumber) =>
    fields.find(({ no }) => no === fieldNumber)
  );
  return number && message ? { ...message, no: new BinaryReader(number.data).uint32() } : item;
}

/** The occurrences of a singular message field are merged by concatenation. */
export function mergedContent(fields: readonly WireField[]): Uint8Array {
  const writer = new BinaryWriter();
  for (const field of fields) writer.raw(contentOf(field));
  return writer.finish();
}

function floatText(value: number, isSingle: boolean): string {
  if (Number.isNaN(value)) return "nan";
  if (!Number.isFinite(value)) return value < 0 ? "-inf" : "inf";
  if (Object.is(value, -0)) return "-0.0";
  const short = Number(value.toPrecision(7));
  return String(isSingle && Math.fround(short) === value ? short : value);
}

function readNumber(reader: BinaryReader, type: string): OptionScalar {
  if (type === "bool") return { kind: "boolean", text: String(reader.bool()) };
  const value = reader[type as "double"]();
  const isFloat = type === "float" || type === "double";
  return { kind: "number", text: isFloat ? floatText(value, type === "float") : String(value) };
}

export class CustomOptionReader {
  /** Keyed by `extendee number`. */
  readonly #extensions = new Map<string, Member>();

  constructor(readonly types: Types) {
    for (const info of types.visibleExtensions()) {
      this.#extensions.set(`${types.extendeeOf(info)} ${info.field.tag}`, memberOf(info));
    }
  }

  /**
   * The extensions that are set in a message of options. Those without a definition have no name, so they cannot be
   * written as text; Confluent omits them too. `scope` is the scope from which the names will be resolved.
   */
  read(extendee: string, fields: readonly WireField[], scope: string): OptionElement[] {
    const sorted = fields.toSorted((a, b) => a.no - b.no);
    return [...Map.groupBy(sorted, ({ no }) => no)].flatMap(([no, same]) => {
      const member = this.#extensions.get(`${extendee} ${no}`);
      if (member === undefined) return [];
      const fullName = member.extension!;
      const name = this.types.isShadowed(fullName, scope) ? `.${fullName}` : fullName;
      try {
        return this.#values(member, same, 0).map((value) => ({ name, isCustom: true, value }));
      } catch (error) {
        throw new InvalidSchemaError(
          `cannot decode option (${fullName}): ${(error as Error).message}`,
        );
      }
    });
  }

  #values(member: Member, fields: readonly WireField[], depth: number): OptionValue[] {
    const type = typeOf(member, this.types);
    if (type?.element.kind === "message") {
      const contents = member.isRepeated ? fields.map(contentOf) : [mergedContent(fields)];
      return contents.map((bytes) => this.#message(type, bytes, depth + 1));
    }
    const scalar = type === undefined ? member.field.type : "int32";
    if (!SCALARS.has(scalar)) throw new Error(`type ${scalar} not found in the references`);
    const enumValues = type?.element.kind === "enum" ? type.element.values : [];
    const values = fields.flatMap((field): OptionScalar[] => {
      const bytes = contentOf(field);
      if (scalar === "string" || scalar === "bytes") {
        return [{ kind: "string", text: bytesToString(bytes) }];
      }
      // A packed field has several numbers.
      const numbers: OptionScalar[] = [];
      for (const reader = new BinaryReader(bytes); reader.pos < reader.len;) {
        const number = readNumber(reader, scalar);
        const name = enumValues.find(({ tag }) => String(tag) === number.text)?.name;
        numbers.push(name === undefined ? number : { kind: "enum", text: name });
      }
      return numbers;
    });
    return member.isRepeated ? values : values.slice(-1);
  }

  #message(type: TypeInfo, bytes: Uint8Array, depth: number): OptionValue {
    if (depth > NESTING_MAX) throw new Error(`nested more than ${NESTING_MAX} levels deep`);
    const members = membersOf(type);
    const entries = new Map<string, OptionValue>();
    const isMessageSet = isEnabled(type.element.options, "message_set_wire_format");
    const fields = wireFields(bytes).map((field) => isMessageSet ? fromSetItem(field) : field);
    const memberAt = (no: number) => {
      return members.find(({ field }) => field.tag === no) ??
        this.#extensions.get(`${type.fullName} ${no}`);
    };
    const sorted = withoutCleared(fields, ({ no }) => memberAt(no)).sort((a, b) => a.no - b.no);
    for (const [no, same] of Map.groupBy(sorted, ({ no }) => no)) {
      const member = memberAt(no);
      if (member === undefined) continue;
      const { field, extension, isRepeated } = member;
      const values = this.#values(member, same, depth);
      if (values.length === 0) continue;
      const key = extension === undefined ? field.group?.name ?? field.name : `[${extension}]`;
      entries.set(key, isRepeated ? { kind: "list", values } : values[0]);
    }
    return { kind: "map", entries };
  }
}
