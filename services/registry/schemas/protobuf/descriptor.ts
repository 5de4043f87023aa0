/** Compiles the syntax tree of a file to a `FileDescriptorProto`. */
import { InvalidSchemaError } from "../parsed_schema.ts";
import { parseFloatLiteral, writeDescriptorOptions } from "./descriptor_options.ts";
import {
  type ExtendElement,
  type FieldElement,
  type FileElement,
  groupsOf,
  mapTypes,
  type MessageElement,
  type OptionElement,
  SCALARS,
  type ServiceElement,
  type TypeElement,
} from "./syntax/elements.ts";
import { EDITIONS, isEdition, VISIBILITIES } from "./syntax/features.ts";
import { plainField } from "./option_members.ts";
import { parseInteger } from "./syntax/reader.ts";
import {
  create,
  type DescMessage,
  type DescriptorProto,
  DescriptorProtoSchema,
  type EnumDescriptorProtoSchema,
  EnumOptionsSchema,
  EnumValueOptionsSchema,
  ExtensionRangeOptionsSchema,
  type FieldDescriptorProto,
  FieldDescriptorProto_Label,
  FieldDescriptorProto_Type,
  FieldDescriptorProtoSchema,
  FieldOptionsSchema,
  type FileDescriptorProto,
  FileDescriptorProtoSchema,
  FileOptionsSchema,
  type MessageInitShape,
  MessageOptionsSchema,
  MethodOptionsSchema,
  OneofOptionsSchema,
  ServiceOptionsSchema,
} from "./runtime.ts";
import { escapeBytes } from "./syntax/strings.ts";
import { defaultJsonName, join, mapEntryName, type Types } from "./types.ts";

type FieldInit = MessageInitShape<typeof FieldDescriptorProtoSchema>;

const LABELS = {
  optional: FieldDescriptorProto_Label.OPTIONAL,
  required: FieldDescriptorProto_Label.REQUIRED,
  repeated: FieldDescriptorProto_Label.REPEATED,
} as const;

/** A default value as descriptors store it: numbers in decimal, and bytes C-escaped. */
function defaultText(type: string, text: string): string {
  if (type === "bytes") return escapeBytes(text);
  if (type === "string") {
    if (text.isWellFormed()) return text;
    throw new InvalidSchemaError("the default of a string field is not valid UTF-8: use bytes");
  }
  if (type !== "float" && type !== "double") return String(parseInteger(text) ?? text);
  const value = parseFloatLiteral(text);
  if (value === undefined || Number.isNaN(value)) return text;
  return Object.is(value, -0) ? "-0" : String(value).replace("Infinity", "inf");
}

function visibilityOf({ visibility }: TypeElement): { visibility?: number } {
  return visibility === undefined ? {} : { visibility: VISIBILITIES[visibility] };
}

const isFeature = ({ name, isCustom }: OptionElement) => !isCustom && /^features\b/.test(name);

/**
 * `data` gives every field its JSON name, and omits what encoding and decoding do not need. `check` rejects invalid
 * built-in options, which the other two skip.
 */
export type Purpose = "serialized" | "data" | "check";

class Compiler {
  /** Files that are used without an import. */
  readonly implied = new Set<string>();
  readonly file: FileElement;
  readonly isForData: boolean;

  constructor(readonly types: Types, readonly purpose: Purpose) {
    this.isForData = purpose === "data";
    this.file = types.file;
  }

  options<Schema extends DescMessage>(
    schema: Schema,
    options: readonly OptionElement[],
    scope: string,
  ) {
    const needed = this.isForData ? options.filter(({ isCustom }) => !isCustom) : options;
    return writeDescriptorOptions(schema, needed, this.types, scope, this.purpose === "check");
  }

  compile(name: string): FileDescriptorProto {
    const { file } = this;
    const scope = file.package ?? "";
    const messages = this.messages(file, scope);
    const extension = this.extensions(file.extends, scope);
    const services = (this.isForData ? [] : file.services).map((service) =>
      this.service(service, scope)
    );
    const [plain, open, weak, optionDependency] = [
      file.imports,
      file.publicImports,
      file.weakImports,
      file.optionImports,
    ]
      .map((paths) => paths.filter((path) => this.types.imported(path) !== undefined));
    const imports = [...plain, ...open, ...weak];
    const implied = [...this.implied].filter((path) => !imports.includes(path));
    const edition = isEdition(file.syntax)
      ? { syntax: "editions", edition: EDITIONS[file.syntax] }
      : {};
    return create(FileDescriptorProtoSchema, {
      name,
      ...file.package === undefined ? {} : { package: file.package },
      dependency: [...imports, ...implied],
      publicDependency: open.map((_, i) => plain.length + i),
      weakDependency: weak.map((_, i) => plain.length + open.length + i),
      optionDependency,
      messageType: messages,
      enumType: this.enums(file.types, scope),
      service: services,
      extension,
      options: this.options(FileOptionsSchema, file.options, scope),
      ...file.syntax === undefined ? {} : { syntax: file.syntax },
      ...edition,
    });
  }

  /** The declared messages come first, so that their positions are the message indexes of the wire format. */
  messages(parent: FileElement | MessageElement, scope: string): DescriptorProto[] {
    return [...parent.types, ...groupsOf(parent)].flatMap((type) => {
      return type.kind === "message" ? [this.message(type, scope)] : [];
    });
  }

  enums(
    types: readonly TypeElement[],
    scope: string,
  ): MessageInitShape<typeof EnumDescriptorProtoSchema>[] {
    return types.flatMap((type) => type.kind === "enum" ? [type] : []).map((type) => ({
      name: type.name,
      ...visibilityOf(type),
      value: type.values.map(({ name, tag, options }) => {
        return {
          name,
          number: tag,
          options: this.options(EnumValueOptionsSchema, options, scope),
        };
      }),
      reservedRange: type.reserved.flat().flatMap((value) => {
        return typeof value === "string" ? [] : [{ start: value.start, end: value.end }];
      }),
      reservedName: type.reserved.flat().filter((value) => typeof value === "string"),
      options: this.options(EnumOptionsSchema, type.options, scope),
    }));
  }

  /** Resolves a message or enum name. Throws `InvalidSchemaError` if it is not defined. */
  named(type: string, scope: string): { typeName: string; type: FieldDescriptorProto_Type } {
    const info = this.types.type(type, scope);
    if (info === undefined) {
      throw new InvalidSchemaError(`type "${type}" is not defined (in ${scope})`);
    }
    const path = this.types.pathOf(info.file);
    if (path !== undefined && !this.types.isVisible(info.file)) this.implied.add(path);
    const isEnum = info.element.kind === "enum";
    return {
      typeName: `.${info.fullName}`,
      type: isEnum ? FieldDescriptorProto_Type.ENUM : FieldDescriptorProto_Type.MESSAGE,
    };
  }

  field(field: FieldElement, scope: string): FieldInit {
    const name = field.type.toUpperCase() as keyof typeof FieldDescriptorProto_Type;
    const type = SCALARS.has(field.type)
      ? { type: FieldDescriptorProto_Type[name] }
      : this.named(field.type, scope);
    // Confluent does not set the default label in proto3.
    const label = field.label ?? (this.file.syntax === "proto3" ? undefined : "optional");
    // JSON omits unset fields, so defaults do not affect data.
    const defaultValue = this.isForData ? undefined : field.defaultValue;
    const jsonName = field.jsonName ?? (this.isForData ? defaultJsonName(field.name) : undefined);
    return {
      name: field.name,
      number: field.tag,
      ...type,
      ...label === undefined ? {} : { label: LABELS[label] },
      ...field.group === undefined ? {} : { type: FieldDescriptorProto_Type.GROUP },
      ...defaultValue === undefined ? {} : { defaultValue: defaultText(field.type, defaultValue) },
      ...jsonName === undefined ? {} : { jsonName },
      ...field.label === "optional" && this.file.syntax === "proto3"
        ? { proto3Optional: true }
        : {},
      options: this.options(FieldOptionsSchema, field.options, scope),
    };
  }

  message(message: MessageElement, parent: string): DescriptorProto {
    const scope = join(parent, message.name);
    const nested = this.messages(message, scope);
    const fields: FieldInit[] = [];
    const oneofs: { name: string }[] = message.oneofs.map(({ name, options }) => {
      return { name, options: this.options(OneofOptionsSchema, options, scope) };
    });
    for (const [oneofIndex, oneof] of message.oneofs.entries()) {
      for (const field of oneof.fields) fields.push({ ...this.field(field, scope), oneofIndex });
    }
    const names = new Set([...fields, ...message.fields, ...oneofs].map(({ name }) => name));
    for (const field of message.fields) {
      const map = mapTypes(field.type);
      const compiled = map ? this.map(field, map, scope, nested) : this.field(field, scope);
      fields.push(compiled.proto3Optional ? { ...compiled, oneofIndex: oneofs.length } : compiled);
      if (!compiled.proto3Optional) continue;
      // protoc names the synthetic oneof of an optional field like this.
      let name = field.name.replace(/^_?/, "_");
      while (names.has(name)) name = `X${name}`;
      names.add(name);
      oneofs.push({ name });
    }
    return create(DescriptorProtoSchema, {
      name: message.name,
      ...visibilityOf(message),
      field: fields,
      nestedType: nested,
      enumType: this.enums(message.types, scope),
      extensionRange: message.extensions.flatMap(({ ranges, options }) => {
        return ranges.map(({ start, end }) => {
          return {
            start,
            end: end + 1,
            options: this.options(ExtensionRangeOptionsSchema, options, parent),
          };
        });
      }),
      extension: this.extensions(message.extends, scope),
      options: this.options(MessageOptionsSchema, message.options, parent),
      oneofDecl: oneofs,
      reservedRange: message.reserved.flat().flatMap((value) => {
        return typeof value === "string" ? [] : [{ start: value.start, end: value.end + 1 }];
      }),
      reservedName: message.reserved.flat().filter((value) => typeof value === "string"),
    });
  }

  /** A map is a repeated message with a key and a value. */
  map(
    field: FieldElement,
    [key, value]: readonly [string, string],
    scope: string,
    nested: DescriptorProto[],
  ): FieldInit {
    const name = mapEntryName(field.name);
    // The key and the value inherit the features of the map.
    const options = field.options.filter(isFeature);
    const entry = (name: string, type: string, tag: number) => {
      return this.field({ ...plainField(name, type, tag), options }, scope);
    };
    nested.push(create(DescriptorProtoSchema, {
      name,
      field: [entry("key", key, 1), entry("value", value, 2)],
      options: { mapEntry: true },
    }));
    return {
      ...this.field({ ...field, type: "string" }, scope),
      type: FieldDescriptorProto_Type.MESSAGE,
      typeName: `.${join(scope, name)}`,
      label: FieldDescriptorProto_Label.REPEATED,
    };
  }

  extensions(elements: readonly ExtendElement[], scope: string): FieldDescriptorProto[] {
    return elements.flatMap(({ name, fields }) => {
      const { typeName: extendee } = this.named(name, scope);
      return fields.map((field) => {
        return create(FieldDescriptorProtoSchema, { ...this.field(field, scope), extendee });
      });
    });
  }

  service({ name, rpcs, options }: ServiceElement, scope: string) {
    return {
      name,
      method: rpcs.map((rpc) => ({
        name: rpc.name,
        inputType: this.named(rpc.request, scope).typeName,
        outputType: this.named(rpc.response, scope).typeName,
        clientStreaming: rpc.isRequestStream,
        serverStreaming: rpc.isResponseStream,
        options: this.options(MethodOptionsSchema, rpc.options, scope),
      })),
      options: this.options(ServiceOptionsSchema, options, scope),
    };
  }
}

/** Compiles the file of `types`, without imports that are neither references nor built in. Throws `InvalidSchemaError`. */
export function compileFile(types: Types, name: string, purpose: Purpose): FileDescriptorProto {
  return new Compiler(types, purpose).compile(name);
}
