/** The syntax tree of a `.proto` file, in source order. */

export type Label = "required" | "optional" | "repeated";

/** Since edition 2024. */
export type Visibility = "export" | "local";

export interface OptionMap {
  readonly kind: "map";
  readonly entries: ReadonlyMap<string, OptionValue>;
}

export interface OptionList {
  readonly kind: "list";
  readonly values: readonly OptionValue[];
}

/** A scalar value with its source text. */
export interface OptionScalar {
  readonly kind: "string" | "boolean" | "number" | "enum";
  readonly text: string;
}

/** The remainder of a dotted option name, with its value: `.b = 1` in `(a).b = 1`. */
export interface OptionPart {
  readonly kind: "option";
  readonly option: OptionElement;
}

export type OptionValue = OptionScalar | OptionMap | OptionList | OptionPart;

export interface OptionElement {
  readonly name: string;
  /** A custom option, whose name is in parentheses. */
  readonly isCustom: boolean;
  readonly value: OptionValue;
}

export interface FieldElement {
  readonly name: string;
  /** The type as written in the source, such as `map<string, int32>`. */
  readonly type: string;
  readonly tag: number;
  readonly label: Label | undefined;
  readonly options: readonly OptionElement[];
  readonly defaultValue: string | undefined;
  readonly jsonName: string | undefined;
  /** The message that a proto2 group declares. `type` is its name, and `name` is that in lowercase. */
  readonly group?: MessageElement;
}

export interface OneofElement {
  readonly name: string;
  readonly fields: readonly FieldElement[];
  readonly options: readonly OptionElement[];
}

/** Both ends are inclusive. `isRange` records whether the source used the `to` syntax. */
export interface TagRange {
  readonly start: number;
  readonly end: number;
  readonly isRange: boolean;
}

export type Reserved = readonly (string | TagRange)[];

export interface ExtensionsElement {
  readonly ranges: readonly TagRange[];
  readonly options: readonly OptionElement[];
}

/** An `extend` block, which adds fields to another message. */
export interface ExtendElement {
  readonly name: string;
  readonly fields: readonly FieldElement[];
}

export interface MessageElement {
  readonly kind: "message";
  readonly name: string;
  readonly visibility?: Visibility;
  readonly options: readonly OptionElement[];
  readonly reserved: readonly Reserved[];
  readonly fields: readonly FieldElement[];
  readonly oneofs: readonly OneofElement[];
  readonly extensions: readonly ExtensionsElement[];
  readonly extends: readonly ExtendElement[];
  readonly types: readonly TypeElement[];
}

export interface EnumValueElement {
  readonly name: string;
  readonly tag: number;
  readonly options: readonly OptionElement[];
}

export interface EnumElement {
  readonly kind: "enum";
  readonly name: string;
  readonly visibility?: Visibility;
  readonly options: readonly OptionElement[];
  readonly reserved: readonly Reserved[];
  readonly values: readonly EnumValueElement[];
}

export type TypeElement = MessageElement | EnumElement;

export interface RpcElement {
  readonly name: string;
  readonly request: string;
  readonly response: string;
  readonly isRequestStream: boolean;
  readonly isResponseStream: boolean;
  readonly options: readonly OptionElement[];
}

export interface ServiceElement {
  readonly name: string;
  readonly rpcs: readonly RpcElement[];
  readonly options: readonly OptionElement[];
}

export type Syntax = "proto2" | "proto3" | "2023" | "2024";

export interface FileElement {
  /** Undefined if the file has no syntax statement, which implies proto2. */
  readonly syntax: Syntax | undefined;
  readonly package: string | undefined;
  readonly imports: readonly string[];
  readonly publicImports: readonly string[];
  readonly weakImports: readonly string[];
  /** `import option`, since edition 2024. */
  readonly optionImports: readonly string[];
  readonly options: readonly OptionElement[];
  readonly types: readonly TypeElement[];
  readonly extends: readonly ExtendElement[];
  readonly services: readonly ServiceElement[];
}

export const TAG_MAX = 536_870_911;
export const ENUM_VALUE_MAX = 2 ** 31 - 1;

/** Whether a built-in boolean option is set. */
export function isEnabled(options: readonly OptionElement[], name: string): boolean {
  return options.some((option) => {
    const { isCustom, value } = option;
    return option.name === name && !isCustom && "text" in value && value.text === "true";
  });
}

/** The number that `max` represents in the ranges of a message with these options. */
export function rangeMaxOf(options: readonly OptionElement[]): number {
  return isEnabled(options, "message_set_wire_format") ? ENUM_VALUE_MAX - 1 : TAG_MAX;
}

/** The fields of a message, including those in oneofs. */
export function fieldsOf({ fields, oneofs }: MessageElement): readonly FieldElement[] {
  return oneofs.length === 0 ? fields : [...fields, ...oneofs.flatMap(({ fields }) => fields)];
}

/** The messages that the groups of a message or file declare, including groups that are extensions. */
export function groupsOf(parent: MessageElement | FileElement): MessageElement[] {
  const declared = "kind" in parent ? fieldsOf(parent) : [];
  return [...declared, ...parent.extends.flatMap(({ fields }) => fields)]
    .flatMap(({ group }) => group ?? []);
}

export const SCALARS: ReadonlySet<string> = new Set([
  "bool",
  "bytes",
  "double",
  "fixed32",
  "fixed64",
  "float",
  "int32",
  "int64",
  "sfixed32",
  "sfixed64",
  "sint32",
  "sint64",
  "string",
  "uint32",
  "uint64",
]);

/** Returns the key and value types of a map, or undefined for any other type. */
export function mapTypes(type: string): readonly [key: string, value: string] | undefined {
  const found = /^map<([^,]+), (.+)>$/.exec(type);
  return found === null ? undefined : [found[1], found[2]];
}
