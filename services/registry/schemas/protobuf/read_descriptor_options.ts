/**
 * Reads the options of a descriptor: built-in options, Confluent's metadata and other custom
 * options.
 */
import type { OptionElement, OptionScalar, OptionValue } from "./syntax/elements.ts";
import { type CustomOptionReader, mergedContent } from "./read_custom_options.ts";
import {
  BinaryReader,
  type DescField,
  type DescMessage,
  type Message,
  reflect,
  schemaOf,
} from "./runtime.ts";

/**
 * The field number of `confluent.field_meta` and the other `*_meta` extensions
 * (`confluent/meta.proto`).
 */
const META = 1088;

function scalar(value: unknown): OptionScalar {
  if (typeof value === "string") return { kind: "string", text: value };
  return { kind: typeof value === "boolean" ? "boolean" : "number", text: String(value) };
}

function readSingle(field: DescField, value: unknown): OptionValue {
  if (field.fieldKind === "enum" || field.fieldKind === "list" && field.listKind === "enum") {
    const enumValue = field.enum.values.find(({ number }) => number === value);
    return { kind: "enum", text: enumValue?.name ?? String(value) };
  }
  if (typeof value !== "object" || value === null) return scalar(value);
  const { message, desc } = value as { message: Message; desc: DescMessage };
  const entries = readFields(desc, message).map(({ name, value }) => [name, value] as const);
  return { kind: "map", entries: new Map(entries) };
}

function readFields(schema: DescMessage, options: Message): OptionElement[] {
  const message = reflect(schema, options);
  return message.fields.flatMap((field) => {
    if (field.name === "uninterpreted_option" || !message.isSet(field)) return [];
    const value: unknown = message.get(field);
    const values = field.fieldKind === "list" ? [...value as Iterable<unknown>] : [value];
    return values.map((each) => {
      return { name: field.name, isCustom: false, value: readSingle(field, each) };
    });
  });
}

/** Without `custom`, only the built-in options and Confluent's metadata are read. */
export function readDescriptorOptions(
  options: Message | undefined,
  custom: CustomOptionReader | undefined,
  scope: string,
): OptionElement[] {
  if (options === undefined) return [];
  const schema = schemaOf(options);
  const target = schema.name.replace("Options", "").replace(/(?!^)[A-Z]/g, "_$&").toLowerCase();
  const metaName = `confluent.${target}_meta`;
  const unknown = options.$unknown ?? [];
  const metas = unknown.filter(({ no }) => no === META);
  const meta = metas.length === 0
    ? []
    : [{ name: metaName, isCustom: true, value: readMeta(mergedContent(metas)) }];
  // Language-specific features extend the `features` option: `features.(pb.cpp).string_type`.
  const { features } = options as { features?: Message };
  const languageFeatures = features &&
    custom?.read(features.$typeName, features.$unknown ?? [], scope);
  return [
    ...readFields(schema, options),
    ...(languageFeatures ?? []).map((option) => {
      return { name: "features", isCustom: false, value: { kind: "option", option } as const };
    }),
    ...meta,
    ...custom?.read(schema.typeName, unknown.filter(({ no }) => no !== META), scope) ?? [],
  ];
}

function list(values: readonly OptionValue[]): OptionValue {
  return { kind: "list", values };
}

/** Returns the length-delimited fields of a message by field number. */
function readStrings(reader: BinaryReader): Map<number, Uint8Array[]> {
  const fields = new Map<number, Uint8Array[]>();
  while (reader.pos < reader.len) {
    const [number, wireType] = reader.tag();
    if (wireType !== 2) reader.skip(wireType, number);
    else fields.set(number, [...fields.get(number) ?? [], reader.bytes()]);
  }
  return fields;
}

const RULE_FIELDS = ["name", "doc", "expr", "sql"];

/** Decodes a `confluent.Meta` message. */
function readMeta(data: Uint8Array): OptionValue {
  const text = (bytes: Uint8Array | undefined) => scalar(new TextDecoder().decode(bytes));
  const fields = readStrings(new BinaryReader(data));
  const entries = new Map<string, OptionValue>();
  const [doc] = fields.get(1) ?? [];
  if (doc !== undefined) entries.set("doc", text(doc));
  const params = fields.get(2)?.map((bytes): OptionValue => {
    const entry = readStrings(new BinaryReader(bytes));
    const key = text(entry.get(1)?.[0]);
    const both = [["key", key], ["value", text(entry.get(2)?.[0])]] as const;
    // Confluent Schema Registry has always written the value first for these two keys.
    const isDecimal = key.text === "precision" || key.text === "scale";
    return { kind: "map", entries: new Map(isDecimal ? both.toReversed() : both) };
  });
  if (params !== undefined) entries.set("params", list(params));
  const tags = fields.get(3)?.map(text);
  if (tags !== undefined) entries.set("tags", list(tags));
  const rules = fields.get(4)?.map((bytes): OptionValue => {
    const rule = readStrings(new BinaryReader(bytes));
    const present = RULE_FIELDS.flatMap((name, i) => {
      const value = rule.get(i + 1)?.[0];
      return value === undefined ? [] : [[name, text(value)] as const];
    });
    return { kind: "map", entries: new Map(present) };
  });
  if (rules !== undefined) entries.set("rules", list(rules));
  return { kind: "map", entries };
}
