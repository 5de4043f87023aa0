/** The runtime descriptors with which the records of a schema are encoded and decoded. */
import { compileFile } from "../descriptor.ts";
import type { FileElement } from "../syntax/elements.ts";
import {
  BUILT_IN_FILES,
  create,
  createFileRegistry,
  createRegistry,
  type DescMessage,
  type FileDescriptorProto,
  FileDescriptorProtoSchema,
  FileDescriptorSetSchema,
  PROTOBUF_FILES,
  type Registry,
} from "../runtime.ts";
import type { Types } from "../types.ts";

/**
 * Orders each file after its dependencies, because the library's resolver fails if one import
 * depends on another.
 */
function compileInOrder(types: Types, references: ReadonlyMap<string, FileElement>) {
  const files: FileDescriptorProto[] = [];
  const seen = new Set<string>();
  const add = (file: FileDescriptorProto) => {
    file.dependency.forEach(visit);
    // The order makes the import list redundant, and a reference may import its own path.
    files.push(create(FileDescriptorProtoSchema, {
      name: file.name,
      package: file.package,
      syntax: file.syntax,
      edition: file.edition,
      options: file.options,
      messageType: file.messageType,
      enumType: file.enumType,
      extension: file.extension,
    }));
  };
  const visit = (path: string) => {
    if (seen.has(path)) return;
    seen.add(path);
    const builtIn = references.has(path) ? undefined : PROTOBUF_FILES.get(path);
    add(builtIn ?? compileFile(types.within(types.imported(path)!), path, "data"));
  };
  const main = compileFile(types, "schema.proto", "data");
  main.dependency.forEach(visit);
  // An `Any` may contain a message of a reference that is not imported.
  for (const path of references.keys()) visit(path);
  add(main);
  return files;
}

/**
 * The library stores values under camel-case names, which need not be unique: proto2 allows `foo_bar` next to `fooBar`.
 * One value would overwrite the other, in memory and in JSON.
 */
function separateNames({ fields, oneofs }: DescMessage): void {
  const localNames = new Set<string>();
  for (const [index, member] of [...fields, ...oneofs].entries()) {
    if (localNames.has(member.localName)) {
      Object.assign(member, { localName: `${member.localName}$${index}` });
    }
    localNames.add(member.localName);
  }
  for (const same of Map.groupBy(fields, ({ jsonName }) => jsonName).values()) {
    if (same.length === 1) continue;
    for (const field of same) Object.assign(field, { jsonName: field.name });
  }
}

/**
 * `references` is keyed by import path. The well-known types are always included, for use in an
 * `Any`.
 */
export function createDataRegistry(
  types: Types,
  references: ReadonlyMap<string, FileElement>,
): Registry {
  const file = compileInOrder(types, references);
  const schemaTypes = createFileRegistry(create(FileDescriptorSetSchema, { file }));
  for (const type of schemaTypes) if (type.kind === "message") separateNames(type);
  return createRegistry(...BUILT_IN_FILES, schemaTypes);
}
