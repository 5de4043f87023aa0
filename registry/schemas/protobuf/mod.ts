/** Protobuf schemas, of proto2, proto3 and edition 2023, as Confluent's registry treats them. */
import type { JsonShape } from "../json_shape.ts";
import {
  type Incompatibility,
  InvalidSchemaError,
  type ParsedSchema,
  type ParseSchema,
  type SchemaSource,
  type TaggedEntity,
} from "../parsed_schema.ts";
import { checkFile } from "./check.ts";
import { compareFiles } from "./compare.ts";
import { homeFile, messageIndexes, ProtobufData } from "./data.ts";
import { compileFile } from "./descriptor.ts";
import type { FileElement } from "./elements.ts";
import { Normalizer } from "./normalize.ts";
import { parseProto } from "./parse.ts";
import { readSerialized } from "./read_descriptor.ts";
import { FileDescriptorProtoSchema, toBinary } from "./runtime.ts";
import { changeTags, taggedEntities } from "./tags.ts";
import { Types } from "./types.ts";
import { writeProto } from "./write.ts";

class ProtobufSchema implements ParsedSchema {
  readonly type = "PROTOBUF";
  readonly canonical: string;
  readonly #file: FileElement;
  readonly #references: ReadonlyMap<string, FileElement>;
  readonly #types: Types;
  #normalized: string | undefined;
  #data: ProtobufData | undefined;

  constructor(source: SchemaSource) {
    this.#file = parseFile(source.text);
    if (!source.isStored) checkFile(this.#file);
    this.#references = new Map(source.references.map(({ name, text }) => {
      return [name, parseReference(name, text)];
    }));
    this.#types = new Types(this.#file, this.#references.values());
    this.canonical = writeProto(this.#file);
    // This looks every type up.
    if (!source.isStored) this.normalized();
  }

  normalized(): string {
    return this.#normalized ??= writeProto(this.#file, new Normalizer(this.#types));
  }

  formatted(format: string): string | null {
    switch (format.toLowerCase()) {
      case "serialized": {
        const compiled = compileFile(this.#file, this.#types, this.#references, "default");
        return toBinary(FileDescriptorProtoSchema, compiled).toBase64();
      }
      case "ignore_extensions":
        return writeProto(this.#file, undefined, true);
      default:
        return null;
    }
  }

  incompatibilities(writer: ParsedSchema): readonly Incompatibility[] {
    if (!(writer instanceof ProtobufSchema)) {
      throw new TypeError(`${writer.type} is not compared with Protobuf`);
    }
    return compareFiles(
      { file: writer.#file, types: writer.#types },
      { file: this.#file, types: this.#types },
    );
  }

  toJson(payload: Uint8Array): string {
    return this.#reader().toJson(payload);
  }

  jsonShape(payload: Uint8Array): JsonShape | null {
    return this.#reader().jsonShape(payload);
  }

  fromJson(json: string, options?: { readonly message?: string }): Uint8Array {
    return this.#reader().fromJson(json, options?.message);
  }

  messageNames(): readonly string[] {
    return [...messageIndexes(homeFile(this.#file, this.#references)).keys()];
  }

  recordName(payload: Uint8Array): string | null {
    return this.#reader().messageName(payload);
  }

  checkTypes(): void {
    this.normalized(); // This looks every type up.
  }

  /** All types that are used have to be imported: a reference alone does for the others. */
  checkFields(): void {
    const imported = new Set<FileElement>();
    const add = (paths: readonly string[]) => {
      for (const path of paths) {
        const file = this.#references.get(path);
        if (file === undefined || imported.has(file)) continue;
        imported.add(file);
        add(file.publicImports);
      }
    };
    const { imports, publicImports, weakImports } = this.#file;
    add([...imports, ...publicImports, ...weakImports]);
    // This looks every type up.
    writeProto(this.#file, new Normalizer(new Types(this.#file, imported)));
  }

  hasField(name: string): boolean {
    const { types } = homeFile(this.#file, this.#references);
    const messages = types.filter((type) => type.kind === "message");
    const fields = messages.flatMap((
      { fields, oneofs },
    ) => [fields, ...oneofs.map(({ fields }) => fields)]);
    return fields.flat().some((field) => field.name === name);
  }

  tagged(): readonly TaggedEntity[] {
    return taggedEntities(this.#file);
  }

  retagged(toAdd: readonly TaggedEntity[], toRemove: readonly TaggedEntity[]): string {
    return writeProto(changeTags(this.#file, toAdd, toRemove));
  }

  #reader(): ProtobufData {
    return this.#data ??= new ProtobufData(this.#file, this.#types, this.#references);
  }
}

function parseFile(text: string): FileElement {
  return readSerialized(text) ?? parseProto(text);
}

function parseReference(name: string, text: string): FileElement {
  try {
    return parseFile(text);
  } catch (error) {
    if (!(error instanceof InvalidSchemaError)) throw error;
    throw new InvalidSchemaError(`the reference ${JSON.stringify(name)}: ${error.message}`);
  }
}

/** Throws `InvalidSchemaError`. */
export const parseProtobufSchema: ParseSchema = (source) => new ProtobufSchema(source);
