/** Converts a `FileDescriptorProto` to a syntax tree. */
import { InvalidSchemaError } from "../parsed_schema.ts";
import type {
  EnumElement,
  ExtendElement,
  FieldElement,
  FileElement,
  Label,
  MessageElement,
  OptionElement,
  Syntax,
  TagRange,
  Visibility,
} from "./syntax/elements.ts";
import { EDITIONS, isEdition, VISIBILITIES } from "./syntax/features.ts";
import { featureOption, withoutPresenceLabel } from "./syntax/legacy.ts";
import type { CustomOptionReader } from "./read_custom_options.ts";
import { readDescriptorOptions } from "./read_descriptor_options.ts";
import {
  type DescriptorProto,
  type EnumDescriptorProto,
  type FieldDescriptorProto,
  FieldDescriptorProto_Label,
  FieldDescriptorProto_Type,
  FieldDescriptorProtoSchema,
  type FileDescriptorProto,
  isFieldSet,
  type Message,
} from "./runtime.ts";
import { unescapeLiterals } from "./syntax/strings.ts";

const LABELS: Readonly<Record<number, Label>> = {
  [FieldDescriptorProto_Label.OPTIONAL]: "optional",
  [FieldDescriptorProto_Label.REQUIRED]: "required",
  [FieldDescriptorProto_Label.REPEATED]: "repeated",
};

/** A file or message: its full name, and the messages that no group or map field has absorbed yet. */
interface Scope {
  readonly name: string;
  readonly messages: Set<DescriptorProto>;
}

const qualify = (scope: string, name: string) => scope === "" ? name : `${scope}.${name}`;

function isSet(
  field: FieldDescriptorProto,
  name: "defaultValue" | "jsonName" | "typeName" | "oneofIndex",
) {
  return isFieldSet(field, FieldDescriptorProtoSchema.field[name]);
}

function typeOf(field: FieldDescriptorProto): string {
  return isSet(field, "typeName")
    ? field.typeName
    : FieldDescriptorProto_Type[field.type].toLowerCase();
}

/** `end` is inclusive. */
function range(start: number, end: number): TagRange {
  return { start, end, isRange: start !== end };
}

function keyOf<K extends string>(
  numbers: Readonly<Record<K, number>>,
  number: number,
): K | undefined {
  return (Object.keys(numbers) as K[]).find((key) => numbers[key] === number);
}

function syntaxOf({ syntax, edition }: FileDescriptorProto): Syntax | undefined {
  // Descriptors of proto2 files leave `syntax` empty.
  if (syntax !== "editions") return (syntax || undefined) as Syntax | undefined;
  const name = keyOf(EDITIONS, edition);
  if (name !== undefined) return name;
  const supported = Object.keys(EDITIONS).join(", ");
  throw new InvalidSchemaError(`unsupported edition number ${edition} (supported: ${supported})`);
}

class DescriptorReader {
  readonly syntax: Syntax | undefined;

  constructor(
    readonly proto: FileDescriptorProto,
    readonly isLegacy: boolean,
    readonly custom: CustomOptionReader | undefined,
  ) {
    this.syntax = isLegacy && proto.syntax === "editions" ? "2023" : syntaxOf(proto);
  }

  options(options: Message | undefined, scope: string): OptionElement[] {
    return readDescriptorOptions(options, this.custom, scope);
  }

  visibility(type: DescriptorProto | EnumDescriptorProto): Visibility | undefined {
    return this.isLegacy ? undefined : keyOf(VISIBILITIES, type.visibility);
  }

  field(proto: FieldDescriptorProto, scope: Scope, isInOneof = false): FieldElement {
    const isProto3 = this.syntax === "proto3";
    const label = LABELS[proto.label];
    const hasLabel = !isInOneof && (proto.proto3Optional || label === "repeated" || !isProto3);
    const isEscaped = proto.type === FieldDescriptorProto_Type.BYTES && !this.isLegacy;
    const defaultValue = isEscaped ? unescapeLiterals([proto.defaultValue]) : proto.defaultValue;
    const field: FieldElement = {
      name: proto.name,
      type: typeOf(proto),
      tag: proto.number,
      label: hasLabel ? label : undefined,
      options: this.options(proto.options, scope.name),
      defaultValue: !isProto3 && isSet(proto, "defaultValue") ? defaultValue : undefined,
      jsonName: isSet(proto, "jsonName") ? proto.jsonName : undefined,
    };
    if (this.isLegacy) return field;
    const isGroup = proto.type === FieldDescriptorProto_Type.GROUP;
    if (!isEdition(this.syntax)) return isGroup ? this.group(field, scope) : field;
    const delimited = isGroup ? [featureOption("message_encoding", "DELIMITED")] : [];
    return this.map(
      withoutPresenceLabel({ ...field, options: [...field.options, ...delimited] }),
      scope,
    );
  }

  sibling(type: string, { name, messages }: Scope): DescriptorProto | undefined {
    return messages.values().find((each) =>
      [`.${qualify(name, each.name)}`, each.name].includes(type)
    );
  }

  group(field: FieldElement, scope: Scope): FieldElement {
    const body = this.sibling(field.type, scope);
    if (body?.name.toLowerCase() !== field.name) {
      throw new InvalidSchemaError(
        `group ${field.name} has no message of the same name next to it`,
      );
    }
    scope.messages.delete(body);
    return { ...field, type: body.name, group: this.message(body, scope.name) };
  }

  /**
   * Confluent writes the entries of a map as a message, because clients count it in the message indexes of records.
   * protoc rejects that form. Editions, which Confluent does not support, get `map<K, V>` if no index changes.
   */
  map(field: FieldElement, scope: Scope): FieldElement {
    const entry = field.label === "repeated" ? this.sibling(field.type, scope) : undefined;
    if (!entry?.options?.mapEntry || entry.field.length !== 2) return field;
    const messages = [...scope.messages];
    if (messages.slice(messages.indexOf(entry)).some(({ options }) => !options?.mapEntry)) {
      return field;
    }
    scope.messages.delete(entry);
    const [key, value] = entry.field.toSorted((a, b) => a.number - b.number).map(typeOf);
    return { ...field, label: undefined, type: `map<${key}, ${value}>` };
  }

  extends(fields: readonly FieldDescriptorProto[], scope: Scope): ExtendElement[] {
    return [...Map.groupBy(fields, ({ extendee }) => extendee)].map(([name, fields]) => {
      return { name, fields: fields.map((field) => this.field(field, scope)) };
    });
  }

  /** Call this after reading the fields and extensions of the scope. */
  types({ name, messages }: Scope, enums: readonly EnumDescriptorProto[]) {
    return [
      ...[...messages].map((message) => this.message(message, name)),
      ...enums.map((type) => this.enum(type, name)),
    ];
  }

  message(message: DescriptorProto, parent: string): MessageElement {
    const scope = { name: qualify(parent, message.name), messages: new Set(message.nestedType) };
    const byOneof = Map.groupBy(message.field, (field) => {
      return isSet(field, "oneofIndex") && !field.proto3Optional ? field.oneofIndex : null;
    });
    for (const index of byOneof.keys()) {
      if (index === null || index in message.oneofDecl) continue;
      throw new InvalidSchemaError(`${scope.name}: oneof index ${index} is out of range`);
    }
    const fields = (index: number | null) => {
      return (byOneof.get(index) ?? []).map((field) => this.field(field, scope, index !== null));
    };
    return {
      kind: "message",
      name: message.name,
      visibility: this.visibility(message),
      options: this.options(message.options, parent),
      reserved: [
        ...message.reservedRange.map(({ start, end }) => [range(start, end - 1)]),
        ...message.reservedName.map((name) => [name]),
      ],
      fields: fields(null),
      oneofs: message.oneofDecl.map(({ name, options }, i) => {
        return { name, fields: fields(i), options: this.options(options, scope.name) };
      }).filter(({ fields }) => fields.length > 0),
      extensions: message.extensionRange.map(({ start, end, options }) => ({
        ranges: [range(start, end - 1)],
        options: this.options(options, parent),
      })),
      extends: this.extends(message.extension, scope),
      types: this.types(scope, message.enumType),
    };
  }

  enum(type: EnumDescriptorProto, scope: string): EnumElement {
    return {
      kind: "enum",
      name: type.name,
      visibility: this.visibility(type),
      options: this.options(type.options, scope),
      reserved: [
        ...type.reservedRange.map(({ start, end }) => [range(start, end)]),
        ...type.reservedName.map((name) => [name]),
      ],
      values: type.value.map(({ name, number, options }) => {
        return { name, tag: number, options: this.options(options, scope) };
      }),
    };
  }

  file(): FileElement {
    const file = this.proto;
    const scope = { name: file.package, messages: new Set(file.messageType) };
    const special = new Set([...file.publicDependency, ...file.weakDependency]);
    for (const index of special) {
      if (index in file.dependency) continue;
      throw new InvalidSchemaError(`dependency index ${index} is out of range`);
    }
    return {
      syntax: this.syntax,
      package: file.package || undefined,
      imports: file.dependency.filter((_, i) => !special.has(i)),
      publicImports: file.publicDependency.map((i) => file.dependency[i]),
      weakImports: file.weakDependency.map((i) => file.dependency[i]),
      optionImports: this.isLegacy ? [] : file.optionDependency,
      options: this.options(file.options, scope.name),
      extends: this.extends(file.extension, scope),
      types: this.types(scope, file.enumType),
      services: file.service.map(({ name, method, options }) => ({
        name,
        options: this.options(options, scope.name),
        rpcs: method.map((rpc) => ({
          name: rpc.name,
          request: rpc.inputType,
          response: rpc.outputType,
          isRequestStream: rpc.clientStreaming,
          isResponseStream: rpc.serverStreaming,
          options: this.options(rpc.options, scope.name),
        })),
      })),
    };
  }
}

/** `isLegacy` reproduces the mistakes of earlier versions (see `ReadMode`). Throws `InvalidSchemaError`. */
export function readDescriptor(
  file: FileDescriptorProto,
  isLegacy = false,
  custom?: CustomOptionReader,
): FileElement {
  try {
    return new DescriptorReader(file, isLegacy, custom).file();
  } catch (error) {
    if (!(error instanceof Error) || error instanceof InvalidSchemaError) throw error;
    // The library reports malformed option bytes with plain errors.
    throw new InvalidSchemaError(`invalid descriptor: ${error.message}`);
  }
}
