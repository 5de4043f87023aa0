/**
 * Normalizes a `.proto` file: fully qualifies names, and sorts the elements whose order is
 * insignificant.
 */
import { InvalidSchemaError } from "../parsed_schema.ts";
import {
  type EnumValueElement,
  type ExtendElement,
  type ExtensionsElement,
  mapTypes,
  type OneofElement,
  type OptionElement,
  type OptionMap,
  type OptionValue,
  type Reserved,
  SCALARS,
  type TagRange,
  type TypeElement,
} from "./syntax/elements.ts";
import { findMember, type Member, memberOf, messageOf, withoutCleared } from "./option_members.ts";
import { toValueList } from "./syntax/parse_options.ts";
import { parseInteger } from "./syntax/reader.ts";
import { join, type TypeInfo, type Types } from "./types.ts";

/** Merging the assignments to one option takes time that is quadratic in their number. */
const ASSIGNMENTS_MAX = 1000;

const order = (a: string, b: string) => a < b ? -1 : a > b ? 1 : 0;

export class Normalizer {
  /** `isLegacy` reproduces the mistakes of earlier versions (see `ReadMode`). */
  constructor(readonly types: Types, readonly isLegacy = false) {}

  /**
   * Returns the full name with a leading dot. Throws `InvalidSchemaError` if the type is not
   * defined.
   */
  typeName(name: string, scope: string): string {
    return `.${this.#type(name, scope).fullName}`;
  }

  #type(name: string, scope: string): TypeInfo {
    const info = this.types.type(name, scope);
    if (info !== undefined) return info;
    const location = scope === "" ? "" : ` (in ${scope})`;
    throw new InvalidSchemaError(
      `type "${name}" is not defined${location}: define it, or import its file and add that ` +
        "file to references",
    );
  }

  fieldType(type: string, scope: string): string {
    if (SCALARS.has(type)) return type;
    const info = mapTypes(type) === undefined ? this.#type(type, scope) : undefined;
    const map = mapTypes(info?.mapType ?? type);
    if (map === undefined) return `.${info!.fullName}`;
    const [key, value] = map;
    if (SCALARS.has(value)) return `map<${key}, ${value}>`;
    return `map<${key}, ${this.typeName(value, info?.fullName ?? scope)}>`;
  }

  isMapEntry(type: TypeElement, scope: string): boolean {
    return this.types.type(`.${join(scope, type.name)}`, "")?.mapType !== undefined;
  }

  /** Returns one statement per range or name, with ranges first. */
  reserved(reserved: readonly Reserved[]): Reserved[] {
    const startOf = (value: string | TagRange) => {
      return typeof value === "string" ? Infinity : value.start;
    };
    const values = reserved.flat().sort((a, b) => {
      if (typeof a === "string" && typeof b === "string") return order(a, b);
      return startOf(a) - startOf(b);
    });
    return values.map((value) => [value]);
  }

  extensions(extensions: readonly ExtensionsElement[]): ExtensionsElement[] {
    return extensions
      .flatMap(({ ranges, options }) => ranges.map((range) => ({ ranges: [range], options })))
      .sort((a, b) => a.ranges[0].start - b.ranges[0].start);
  }

  oneofs(oneofs: readonly OneofElement[]): OneofElement[] {
    const firstField = ({ fields }: OneofElement) => fields.find(({ group }) => !group);
    const firstTag = (oneof: OneofElement) => (firstField(oneof) ?? oneof.fields[0]).tag;
    return oneofs
      .filter((oneof) => this.isLegacy ? firstField(oneof) : oneof.fields.length > 0)
      .map((oneof) => ({ ...oneof, fields: oneof.fields.toSorted((a, b) => a.tag - b.tag) }))
      .sort((a, b) => firstTag(a) - firstTag(b));
  }

  /** By number, but a leading 0 stays ahead of negative numbers: open enums and map values require that. */
  enumValues(values: readonly EnumValueElement[]): EnumValueElement[] {
    const keepsZeroFirst = !this.isLegacy && values[0]?.tag === 0;
    const rank = ({ tag }: EnumValueElement) => keepsZeroFirst && tag === 0 ? -(2 ** 32) : tag;
    return values.toSorted((a, b) => rank(a) - rank(b) || order(a.name, b.name));
  }

  /** Merges the blocks that extend the same message. */
  extends(elements: readonly ExtendElement[], scope: string): ExtendElement[] {
    const named = elements.filter(({ fields }) => fields.length > 0)
      .map(({ name, fields }) => ({ name: this.typeName(name, scope), fields }));
    return [...Map.groupBy(named, ({ name }) => name)].map(([name, same]) => {
      const fields = same.flatMap(({ fields }) => fields).sort((a, b) => a.tag - b.tag);
      return { name, fields };
    });
  }

  options(options: readonly OptionElement[], scope: string): OptionElement[] {
    const named = options.map((option) => {
      const found = option.isCustom ? this.types.extension(option.name, scope) : undefined;
      if (found === undefined) return { ...option, member: undefined };
      const member = memberOf(found);
      const value = this.#asMap(option.value, scope);
      return { ...option, name: found.fullName, value, member };
    }).sort((a, b) => order(a.name, b.name));
    const groups = Map.groupBy(named, ({ name, isCustom }) => `${isCustom} ${name}`);
    return [...groups.values()].flatMap((same) => {
      const [{ member, name, isCustom }] = same;
      const type = member && messageOf(member, this.types);
      const values = same.map(({ value }) => value);
      // Assignments to different fields of one option are merged into one value.
      const isList = member === undefined || member.field.label === "repeated";
      if (!isList && values.length > ASSIGNMENTS_MAX) {
        throw new InvalidSchemaError(
          `option (${name}) is assigned more than ${ASSIGNMENTS_MAX} times: assign one { ... } value`,
        );
      }
      const merged = isList
        ? values
        : [values.reduce((before, after) => this.#merge(type, before, after, scope))];
      const isAbsolute = member && !this.isLegacy && this.types.isShadowed(name, scope);
      return merged.map((value) => {
        return {
          name: isAbsolute ? `.${name}` : name,
          isCustom,
          value: this.#value(value, type, scope),
        };
      });
    });
  }

  /** Converts `(a).b.(c) = 1` to `(a) = { b: { [c]: 1 } }`. */
  #asMap(value: OptionValue, scope: string): OptionValue {
    if (value.kind !== "option") return value;
    const { name, isCustom, value: inner } = value.option;
    const key = isCustom && !this.isLegacy
      ? `[${this.types.extension(name, scope)?.fullName ?? name.replace(/^\./, "")}]`
      : name;
    return { kind: "map", entries: new Map([[key, this.#asMap(inner, scope)]]) };
  }

  /** Returns the entries of a value under their normalized names, with the fields that they set. */
  #entries(
    { entries }: OptionMap,
    type: TypeInfo | undefined,
    scope: string,
  ): (readonly [string, OptionValue, Member | undefined])[] {
    return [...entries].map(([name, value]) => {
      const member = findMember(this.types, type, name, scope);
      const isExtension = member?.extension !== undefined && name.startsWith("[");
      return [isExtension ? `[${member.extension}]` : name, value, member];
    });
  }

  #merge(
    type: TypeInfo | undefined,
    before: OptionValue,
    after: OptionValue,
    scope: string,
  ): OptionValue {
    if (before.kind !== "map" || after.kind !== "map") return after;
    const entries = new Map<string, OptionValue>();
    const keys = new Map<unknown, string>();
    const all = [before, after].flatMap((map) => this.#entries(map, type, scope));
    for (
      const [name, value, member] of this.isLegacy
        ? all
        : withoutCleared(all, ([, , member]) => member)
    ) {
      // A group has two names, that of its field and that of its message.
      const key = keys.get(member?.field ?? name) ?? name;
      keys.set(member?.field ?? name, key);
      const earlier = entries.get(key);
      if (earlier === undefined) entries.set(key, value);
      else if (member === undefined || member.isRepeated) {
        const values = [earlier, value].flatMap(toValueList);
        entries.set(key, { kind: "list", values: this.isLegacy ? distinct(values) : values });
      } else entries.set(key, this.#merge(messageOf(member, this.types), earlier, value, scope));
    }
    return { kind: "map", entries };
  }

  #value(value: OptionValue, type: TypeInfo | undefined, scope: string): OptionValue {
    if (value.kind === "number") {
      return { kind: "number", text: plainNumber(value.text, this.isLegacy) };
    }
    if (value.kind === "list") {
      return { kind: "list", values: value.values.map((each) => this.#value(each, type, scope)) };
    }
    if (value.kind !== "map") return value;
    const entries = new Map<string, OptionValue>();
    const sorted = this.#entries(value, type, scope).sort(([a], [b]) => order(a, b));
    // Two spellings of an extension's name may have become one.
    for (const [name, same] of Map.groupBy(sorted, ([name]) => name)) {
      const values = same.flatMap(([, each]) => toValueList(each));
      if (values.length === 0) continue;
      const [[, , member]] = same;
      // A list with one element is equivalent to the element.
      const only = values.length === 1 ? values[0] : { kind: "list", values } as const;
      entries.set(name, this.#value(only, member && messageOf(member, this.types), scope));
    }
    return { kind: "map", entries };
  }
}

function distinct(values: readonly OptionValue[]): OptionValue[] {
  return [...new Map(values.map((value) => [keyOf(value), value])).values()];
}

function keyOf(value: OptionValue): string {
  if (value.kind === "map") {
    return JSON.stringify([...value.entries].map(([name, each]) => [name, keyOf(each)]));
  }
  return JSON.stringify(value.kind === "list" ? value.values.map(keyOf) : value);
}

/** Converts `0x10` to 16 and `1.50` to 1.5. */
function plainNumber(text: string, isLegacy: boolean): string {
  const integer = parseInteger(text);
  if (integer !== undefined) return integer === 0n && text.startsWith("-") ? "-0" : String(integer);
  const number = Number(text.replace(/f$/i, ""));
  if (Object.is(number, -0) && !isLegacy) return "-0.0";
  return Number.isFinite(number) ? String(number) : text;
}
