/**
 * Protobuf schemas (proto2, proto3, and editions 2023 and 2024), compatible with Confluent Schema
 * Registry.
 */
import type { JsonShape } from "../json_shape.ts";
import {
  type EarlierText,
  type EncodeOptions,
  type Incompatibility,
  InvalidSchemaError,
  type ParsedSchema,
  type ParseSchema,
  type SchemaSource,
  type TaggedEntity,
} from "../parsed_schema.ts";
import { checkFile } from "./check.ts";
import { compareFiles } from "./compare.ts";
import { definingFile, messageIndexes, ProtobufData } from "./data/data.ts";
import { compileFile } from "./descriptor.ts";
import { fieldsOf, type FileElement } from "./syntax/elements.ts";
import { isEdition } from "./syntax/features.ts";
import { Normalizer } from "./normalize.ts";
import { FileDescriptorProtoSchema, toBinary } from "./runtime.ts";
import { isSerialized, readReferences, readSource } from "./source.ts";
import { changeTags, taggedEntities } from "./tags.ts";
import { Types } from "./types.ts";
import { writeProto } from "./write.ts";

class ProtobufSchema implements ParsedSchema {
  readonly type = "PROTOBUF";
  readonly canonical: string;
  readonly #text: string;
  readonly #file: FileElement;
  readonly #references: ReadonlyMap<string, FileElement>;
  readonly #types: Types;
  #normalized: string | undefined;
  #data: ProtobufData | undefined;

  constructor(source: SchemaSource) {
    this.#text = source.text;
    this.#references = readReferences(source.references);
    this.#file = readSource(source.text, { isStored: source.isStored }, this.#references);
    this.#types = Types.of(this.#file, this.#references);
    if (!source.isStored) checkFile(this.#file);
    this.canonical = writeProto(this.#file);
    if (source.isStored) return;
    this.checkTypes();
    // Features decide how records are encoded, so a misspelled one must not be ignored.
    if (isEdition(this.#file.syntax)) compileFile(this.#types, "default", "check");
  }

  normalized(): string {
    return this.#normalized ??= writeProto(this.#file, { normalizer: new Normalizer(this.#types) });
  }

  earlierTexts(normalize: boolean): readonly EarlierText[] {
    const rewrite = (isLegacy: boolean, isEquivalent: boolean): EarlierText[] => {
      const read = (text: string) => readSource(text, { isStored: true, isLegacy });
      try {
        let file = read(this.#text);
        if (normalize) {
          const normalizer = new Normalizer(Types.of(file, this.#references), isLegacy);
          file = read(writeProto(file, { normalizer, isLegacy }));
        }
        return [{ text: writeProto(file, { isLegacy }), isEquivalent }];
      } catch (error) {
        if (!(error instanceof InvalidSchemaError)) throw error;
        return []; // Earlier versions rejected this schema, so they stored no text for it.
      }
    };
    return [
      // Confluent and earlier versions store a descriptor without its custom options.
      ...isSerialized(this.#text) ? rewrite(false, true) : [],
      ...rewrite(true, false),
      { text: this.#text, isEquivalent: false },
    ];
  }

  formatted(format: string): string | null {
    switch (format.toLowerCase()) {
      case "serialized": {
        const compiled = compileFile(this.#types, "default", "serialized");
        return toBinary(FileDescriptorProtoSchema, compiled).toBase64();
      }
      case "ignore_extensions":
        return writeProto(this.#file, { isBare: true });
      default:
        return null;
    }
  }

  incompatibilities(writer: ParsedSchema): readonly Incompatibility[] {
    if (!(writer instanceof ProtobufSchema)) {
      throw new TypeError(`Cannot compare a ${writer.type} schema with a Protobuf schema`);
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

  fromJson(json: string, options?: EncodeOptions): Uint8Array {
    return this.#reader().fromJson(json, options?.message);
  }

  example(nowMs: number, message?: string): string {
    return this.#reader().example(nowMs, message);
  }

  messageNames(): readonly string[] {
    return [...messageIndexes(definingFile(this.#file, this.#references)).keys()];
  }

  recordName(payload: Uint8Array): string | null {
    return this.#reader().messageName(payload);
  }

  checkTypes(): void {
    this.normalized(); // Normalizing resolves every type.
  }

  /**
   * Requires an import for every type that is used. Without `validateFields`, a reference alone is
   * enough.
   */
  checkFields(): void {
    const imported = [...this.#references].filter(([, file]) => this.#types.isVisible(file));
    // Normalizing resolves every type.
    writeProto(this.#file, { normalizer: new Normalizer(Types.of(this.#file, new Map(imported))) });
  }

  hasField(name: string): boolean {
    const { types } = definingFile(this.#file, this.#references);
    const messages = types.filter((type) => type.kind === "message");
    return messages.flatMap(fieldsOf).some((field) => field.name === name);
  }

  tagged(): readonly TaggedEntity[] {
    return taggedEntities(this.#file);
  }

  retagged(toAdd: readonly TaggedEntity[], toRemove: readonly TaggedEntity[]): string {
    return writeProto(changeTags(this.#file, toAdd, toRemove));
  }

  #reader(): ProtobufData {
    return this.#data ??= new ProtobufData(this.#types, this.#references);
  }
}

/** Throws `InvalidSchemaError`. */
export const parseProtobufSchema: ParseSchema = (source) => new ProtobufSchema(source);
