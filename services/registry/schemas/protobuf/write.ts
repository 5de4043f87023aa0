/**
 * Writes a `.proto` file, either as Confluent Schema Registry stores it or in normalized form, in
 * which equivalent schemas have the same text. Messages and enums keep their order, because records
 * identify a message by its index.
 */
import {
  ENUM_VALUE_MAX,
  type EnumElement,
  type ExtendElement,
  type ExtensionsElement,
  type FieldElement,
  type FileElement,
  type MessageElement,
  type OneofElement,
  type OptionElement,
  rangeMaxOf,
  type Reserved,
  type RpcElement,
  type ServiceElement,
  TAG_MAX,
  type TagRange,
  type TypeElement,
} from "./syntax/elements.ts";
import { isEdition } from "./syntax/features.ts";
import { quote } from "./syntax/strings.ts";
import { join } from "./types.ts";
import { writeOptionLines, writeOptions } from "./write_options.ts";
import type { Normalizer } from "./normalize.ts";

/** A group of lines. Sections are separated by a blank line. */
type Section = readonly string[];

const indent = (line: string) => `  ${line}`;

/** Writes `head { ... }` with a blank line between sections. */
function block(head: string, ...sections: readonly Section[]): string[] {
  const filled = sections.filter((section) => section.length > 0);
  if (filled.length === 0) return [`${head} {}`];
  const lines = filled.flatMap((section, i) => [...i === 0 ? [] : [""], ...section.map(indent)]);
  return [`${head} {`, ...lines, "}"];
}

/** Appends `suffix` to the last line. */
function end(lines: readonly string[], suffix: string): string[] {
  return [...lines.slice(0, -1), lines.at(-1)! + suffix];
}

export interface WriteMode {
  /** Writes the normal form. */
  readonly normalizer?: Normalizer;
  /** Omits extensions, and custom options other than Confluent's. */
  readonly isBare?: boolean;
  /** Reproduces the mistakes of earlier versions (see `ReadMode`). */
  readonly isLegacy?: boolean;
}

const isGroup = ({ group }: FieldElement) => group !== undefined;

class Writer {
  readonly normalizer: Normalizer | undefined;
  readonly isBare: boolean;
  readonly isLegacy: boolean;
  readonly isEdition: boolean;

  constructor(file: FileElement, { normalizer, isBare = false, isLegacy = false }: WriteMode) {
    this.normalizer = normalizer;
    this.isBare = isBare;
    this.isLegacy = isLegacy;
    this.isEdition = isEdition(file.syntax);
  }

  /** Confluent does not escape apostrophes in import paths and reserved names. */
  quoteName(name: string): string {
    return this.isLegacy
      ? `"${name}"`
      : `"${name.split("'").map((part) => quote(part).slice(1, -1)).join("'")}"`;
  }

  /** Returns the options to write. */
  selectOptions(options: readonly OptionElement[], scope: string): readonly OptionElement[] {
    const selected = this.isBare
      ? options.filter(({ name, isCustom }) => !isCustom || name.startsWith("confluent."))
      : options;
    return this.normalizer?.options(selected, scope) ?? selected;
  }

  file(file: FileElement): string {
    const imports = (keywords: string, paths: readonly string[]) => {
      const sorted = this.normalizer === undefined ? paths : [...new Set(paths)].sort();
      return sorted.map((path) => `${keywords} ${this.quoteName(path)};`);
    };
    const { syntax } = file;
    const scope = file.package ?? "";
    const head = this.isEdition ? `edition = "${syntax}";` : `syntax = "${syntax}";`;
    const hasSyntaxLine = syntax !== undefined &&
      (this.normalizer === undefined || syntax !== "proto2");
    const sections: Section[] = [
      [
        ...hasSyntaxLine ? [head] : [],
        ...file.package === undefined ? [] : [`package ${file.package};`],
      ],
      [
        ...imports("import", file.imports),
        ...imports("import public", file.publicImports),
        ...imports("import weak", this.isLegacy ? [] : file.weakImports),
        ...imports("import option", file.optionImports),
      ],
      this.options(file.options, scope),
      this.types(file.types, scope),
      this.extends(file.extends, scope),
      file.services.flatMap((service) => this.service(service, scope)),
    ];
    const [first, ...others] = sections;
    const lines = others.filter((section) => section.length > 0)
      .flatMap((section) => ["", ...section]);
    return [...first, ...lines].map((line) => `${line}\n`).join("");
  }

  options(options: readonly OptionElement[], scope: string): string[] {
    const written = this.selectOptions(options, scope);
    return written.flatMap((option) => {
      const [first, ...others] = end(writeOptionLines(option, this.isLegacy), ";");
      return [`option ${first}`, ...others];
    });
  }

  types(types: readonly TypeElement[], scope: string): string[] {
    // The normalized form uses `map<...>` instead of map entry messages.
    const written = types.filter((type) => !this.normalizer?.isMapEntry(type, scope));
    const head = ({ visibility, kind, name }: TypeElement) => {
      return `${visibility === undefined ? "" : `${visibility} `}${kind} ${name}`;
    };
    return [
      ...written.flatMap((type) => {
        return type.kind === "message" ? this.message(head(type), type, scope) : [];
      }),
      ...written.flatMap((type) => {
        return type.kind === "enum" ? this.enum(head(type), type, join(scope, type.name)) : [];
      }),
    ];
  }

  message(head: string, message: MessageElement, parent: string): string[] {
    const scope = join(parent, message.name);
    const fields = this.normalizer === undefined
      ? message.fields
      : message.fields.toSorted((a, b) => a.tag - b.tag);
    const oneofs = this.normalizer?.oneofs(message.oneofs) ?? message.oneofs;
    const extensions = this.normalizer?.extensions(message.extensions) ?? message.extensions;
    const max = rangeMaxOf(message.options);
    // protoc resolves the names in a message's options from the enclosing scope.
    const optionScope = this.isLegacy ? scope : parent;
    return block(
      head,
      this.reserved(message.reserved, max),
      this.options(message.options, optionScope),
      fields.flatMap((field) => isGroup(field) ? [] : this.field(field, scope)),
      oneofs.flatMap((oneof) => this.oneof(oneof, scope)),
      fields.filter(isGroup).flatMap((group) => this.field(group, scope)),
      this.isBare
        ? []
        : extensions.flatMap((range) => this.extensionRange(range, max, optionScope)),
      this.extends(message.extends, scope),
      this.types(message.types, scope),
    );
  }

  range({ start, end, isRange }: TagRange, max: number): string {
    if (!isRange || this.normalizer !== undefined && start === end) return String(start);
    return `${start} to ${end < (this.isLegacy ? TAG_MAX : max) ? end : "max"}`;
  }

  reserved(reserved: readonly Reserved[], max: number): string[] {
    const written = this.normalizer?.reserved(reserved) ?? reserved;
    return written.map((values) => {
      const texts = values.map((value) => {
        if (typeof value !== "string") return this.range(value, max);
        const isIdentifier = this.isEdition && !this.isLegacy && /^[A-Za-z_]\w*$/.test(value);
        return isIdentifier ? value : this.quoteName(value);
      });
      return `reserved ${texts.join(", ")};`;
    });
  }

  extensionRange({ ranges, options }: ExtensionsElement, max: number, scope: string): string[] {
    const text = `extensions ${ranges.map((range) => this.range(range, max)).join(", ")}`;
    return this.withOptions(text, options, scope);
  }

  withOptions(text: string, options: readonly OptionElement[], scope: string): string[] {
    const written = this.selectOptions(options, scope);
    if (written.length === 0) return [`${text};`];
    const [first, ...others] = end(writeOptions(written, this.isLegacy), ";");
    return [`${text} ${first}`, ...others];
  }

  field(field: FieldElement, scope: string): string[] {
    const { group } = field;
    const type = group ? "group" : this.normalizer?.fieldType(field.type, scope) ?? field.type;
    const isMap = this.normalizer !== undefined && type.startsWith("map<");
    const label = field.label === undefined || isMap ? "" : `${field.label} `;
    const text = `${label}${type} ${group?.name ?? field.name} = ${field.tag}`;
    const special = (name: string, text: string | undefined, isString: boolean) => {
      if (text === undefined) return [];
      const kind = isString ? "string" : /^[-+.\d]/.test(text) ? "number" : "enum";
      return [{ name, isCustom: false, value: { kind, text } as const }];
    };
    const isQuoted = type === "string" || type === "bytes" && !this.isLegacy;
    const lines = this.withOptions(text, [
      ...field.options,
      ...special("default", field.defaultValue, isQuoted),
      ...special("json_name", field.jsonName, true),
    ], scope);
    if (group === undefined) return lines;
    // The body of a group replaces the semicolon.
    return [...lines.slice(0, -1), ...this.message(lines.at(-1)!.slice(0, -1), group, scope)];
  }

  oneof({ name, options, fields }: OneofElement, scope: string): string[] {
    return block(
      `oneof ${name}`,
      this.options(options, scope),
      fields.flatMap((field) => isGroup(field) ? [] : this.field(field, scope)),
      fields.filter(isGroup).flatMap((group) => this.field(group, scope)),
    );
  }

  extends(elements: readonly ExtendElement[], scope: string): string[] {
    const written = this.isBare ? [] : this.normalizer?.extends(elements, scope) ?? elements;
    return written.flatMap(({ name, fields }) => {
      return block(`extend ${name}`, fields.flatMap((field) => this.field(field, scope)));
    });
  }

  enum(head: string, type: EnumElement, scope: string): string[] {
    const values = this.normalizer?.enumValues(type.values) ?? type.values;
    // An enum body has no blank lines.
    return block(head, [
      ...this.reserved(type.reserved, ENUM_VALUE_MAX),
      ...this.options(type.options, scope),
      ...values.flatMap(({ name, tag, options }) => {
        return this.withOptions(`${name} = ${tag}`, options, scope);
      }),
    ]);
  }

  service({ name, options, rpcs }: ServiceElement, scope: string): string[] {
    return block(
      `service ${name}`,
      this.options(options, scope),
      rpcs.flatMap((rpc) => this.rpc(rpc, scope)),
    );
  }

  rpc(rpc: RpcElement, scope: string): string[] {
    const write = (type: string, isStream: boolean) => {
      return `(${isStream ? "stream " : ""}${this.normalizer?.typeName(type, scope) ?? type})`;
    };
    const request = write(rpc.request, rpc.isRequestStream);
    const text = `rpc ${rpc.name} ${request} returns ${write(rpc.response, rpc.isResponseStream)}`;
    const options = this.options(rpc.options, scope);
    return options.length === 0 ? [`${text};`] : [`${text} {`, ...options.map(indent), "};"];
  }
}

export function writeProto(file: FileElement, mode: WriteMode = {}): string {
  return new Writer(file, mode).file(file);
}
