/**
 * Writes Avro schemas in the format of Avro for Java, which Confluent Schema Registry uses to
 * compare them: no whitespace, a separate `namespace` attribute, and each type defined once.
 */
import { formatJson, type JsonNode, JsonNumber } from "../text/json_tree.ts";
import { doubleText, typedDefault } from "./defaults.ts";
import { logicalAttributes } from "./logical_types.ts";
import {
  type Attributes,
  type AvroType,
  type Field,
  fullName,
  isNamed,
  type NamedAvroType,
} from "./types.ts";

export interface WriteOptions {
  /** The full names of the types to write by name only. */
  readonly known?: ReadonlySet<string>;
  /**
   * - `plain` keeps the source order.
   * - `normal` sorts attributes and aliases, and converts defaults to their type's representation.
   * - `equality` sorts attributes and omits docs and aliases, which do not affect type equality.
   */
  readonly form?: "plain" | "normal" | "equality";
  /** By default, a number with a fraction or an exponent is rewritten as a Java double. */
  readonly formatNumber?: (number: JsonNumber) => string;
}

/** These names must be qualified, or they would be parsed as built-in types. */
const KINDS = new Set(
  "record enum array map union fixed string bytes int long float double boolean null".split(" "),
);

const javaNumber = (number: JsonNumber): string =>
  number.isInteger ? number.text : doubleText(number.value);

export function writeType(
  type: AvroType,
  { known, form = "plain", formatNumber = javaNumber }: WriteOptions = {},
): string {
  return new SchemaWriter(new Set(known), form, formatNumber).type(type, null);
}

type Entry = readonly [name: string, json: string];

const object = (entries: readonly Entry[]) =>
  `{${entries.map(([name, json]) => `${JSON.stringify(name)}:${json}`).join(",")}}`;
const text = (name: string, value: string): Entry => [name, JSON.stringify(value)];
const list = (values: readonly string[]) => `[${values.join(",")}]`;

class SchemaWriter {
  constructor(
    private readonly known: Set<string>,
    private readonly form: "plain" | "normal" | "equality",
    private readonly formatNumber: (number: JsonNumber) => string,
  ) {}

  type(type: AvroType, namespace: string | null): string {
    if (type.kind === "union") {
      return list(type.branches.map((branch) => this.type(branch, namespace)));
    }
    if (isNamed(type)) return this.named(type, namespace);
    const attributes = this.attributes(type.attributes, type);
    if (type.kind === "array") {
      return object([
        text("type", "array"),
        ["items", this.type(type.items, namespace)],
        ...attributes,
      ]);
    }
    if (type.kind === "map") {
      return object([
        text("type", "map"),
        ["values", this.type(type.values, namespace)],
        ...attributes,
      ]);
    }
    if (attributes.length === 0) return JSON.stringify(type.kind);
    return object([text("type", type.kind), ...attributes]);
  }

  private named(type: NamedAvroType, namespace: string | null): string {
    const name = fullName(type);
    if (this.known.has(name)) return JSON.stringify(reference(name, type, namespace));
    this.known.add(name);
    const isError = type.kind === "record" && type.isError && this.form === "plain";
    const entries: Entry[] = [text("type", isError ? "error" : type.kind), text("name", type.name)];
    if (type.namespace !== namespace) entries.push(text("namespace", type.namespace ?? ""));
    const hasDoc = type.doc !== null && this.form !== "equality" &&
      (this.form === "plain" || type.doc !== "");
    if (hasDoc) entries.push(text("doc", type.doc!));
    if (type.kind === "record") {
      entries.push(["fields", list(type.fields.map((field) => this.field(field, type.namespace)))]);
    } else if (type.kind === "enum") {
      entries.push(["symbols", list(type.symbols.map((symbol) => JSON.stringify(symbol)))]);
      if (type.default !== null && this.form !== "equality") {
        entries.push(text("default", type.default));
      }
    } else {
      entries.push(["size", String(type.size)]);
    }
    entries.push(...this.attributes(type.attributes, type));
    const aliases = this.aliases(type.aliases).map((alias) => {
      const dot = alias.lastIndexOf(".");
      const parts = { name: alias.slice(dot + 1), namespace: dot < 0 ? null : alias.slice(0, dot) };
      return JSON.stringify(reference(alias, parts, type.namespace));
    });
    if (aliases.length > 0) entries.push(["aliases", list(aliases)]);
    return object(entries);
  }

  private field(field: Field, namespace: string | null): string {
    const entries: Entry[] = [text("name", field.name), ["type", this.type(field.type, namespace)]];
    if (field.doc !== null && this.form !== "equality") entries.push(text("doc", field.doc));
    const value = this.default(field);
    if (value !== undefined) {
      entries.push(["default", formatJson(value, this.form !== "plain", this.formatNumber)]);
    }
    if (field.order !== "ascending") entries.push(text("order", field.order));
    const aliases = this.aliases(field.aliases).map((alias) => JSON.stringify(alias));
    if (aliases.length > 0) entries.push(["aliases", list(aliases)]);
    return object([...entries, ...this.attributes(field.attributes)]);
  }

  private default(field: Field): JsonNode | undefined {
    return field.default === undefined || this.form !== "normal"
      ? field.default
      : typedDefault(field.type, field.default);
  }

  private aliases(aliases: readonly string[]): readonly string[] {
    if (this.form === "equality") return [];
    return this.form === "normal" ? aliases.toSorted() : aliases;
  }

  private attributes(attributes: Attributes, type?: AvroType): Entry[] {
    const isSorted = this.form !== "plain";
    const first = isSorted && type !== undefined ? logicalAttributes(type) : [];
    const rest = [...attributes.keys()].filter((name) => !first.includes(name));
    if (isSorted) rest.sort();
    return [...first, ...rest].map((
      name,
    ) => [name, formatJson(attributes.get(name)!, isSorted, this.formatNumber)]);
  }
}

/** Returns the name to write inside the namespace `enclosing`, unqualified if possible. */
function reference(
  full: string,
  { name, namespace }: { readonly name: string; readonly namespace: string | null },
  enclosing: string | null,
): string {
  return namespace !== null && namespace === enclosing && !KINDS.has(name) ? name : full;
}
