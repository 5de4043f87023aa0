/** Reads the source of a schema: `.proto` text, or a `FileDescriptorProto` in base64. */
import { InvalidSchemaError, type ResolvedReference } from "../parsed_schema.ts";
import type { FileElement } from "./syntax/elements.ts";
import { quoteBytesDefaults, type ReadMode } from "./syntax/legacy.ts";
import { parseProto } from "./syntax/parse.ts";
import { CustomOptionReader } from "./read_custom_options.ts";
import { readDescriptor } from "./read_descriptor.ts";
import { type FileDescriptorProto, FileDescriptorProtoSchema, fromBinary } from "./runtime.ts";
import { Types } from "./types.ts";
import { writeProto } from "./write.ts";

function decodeDescriptor(text: string): FileDescriptorProto | null {
  try {
    const bytes = Uint8Array.fromBase64(text.trim());
    return bytes.length === 0 ? null : fromBinary(FileDescriptorProtoSchema, bytes);
  } catch {
    return null; // Treat it as `.proto` text, whose parser reports any errors.
  }
}

export function isSerialized(text: string): boolean {
  return decodeDescriptor(text) !== null;
}

function readText(text: string, mode: ReadMode): FileElement {
  try {
    return parseProto(text, mode);
  } catch (error) {
    if (!(error instanceof InvalidSchemaError) || !mode.isStored) throw error;
    const repaired = quoteBytesDefaults(text);
    if (repaired === text) throw error;
    return parseProto(repaired, mode);
  }
}

/** The custom options of a descriptor are only read if `references` is given. Throws `InvalidSchemaError`. */
export function readSource(
  text: string,
  mode: ReadMode,
  references?: ReadonlyMap<string, FileElement>,
): FileElement {
  const descriptor = decodeDescriptor(text);
  if (descriptor === null) return readText(text, mode);
  const plain = readDescriptor(descriptor, mode.isLegacy);
  if (references === undefined) return plain;
  const file = readDescriptor(
    descriptor,
    false,
    new CustomOptionReader(Types.of(plain, references)),
  );
  // A descriptor may contain anything, but the text that is stored for it must be readable.
  try {
    parseProto(writeProto(file), mode);
  } catch (error) {
    if (!(error instanceof InvalidSchemaError)) throw error;
    throw new InvalidSchemaError(`the descriptor is not a valid .proto file: ${error.message}`);
  }
  return file;
}

/** The files of references by import path. Throws `InvalidSchemaError`. */
export function readReferences(references: readonly ResolvedReference[]): Map<string, FileElement> {
  return new Map(references.map(({ name, text }) => {
    try {
      return [name, readSource(text, { isStored: true })];
    } catch (error) {
      if (!(error instanceof InvalidSchemaError)) throw error;
      throw new InvalidSchemaError(`the reference ${JSON.stringify(name)}: ${error.message}`);
    }
  }));
}
