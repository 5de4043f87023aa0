/**
 * The original bytes that an export stores next to readable text that does not determine them, such as JSON
 * decoded with a schema. The format is `TEXT_CRC.BYTES_CRC.BASE64`: one string, so that it fits in one CSV cell
 * and no spreadsheet mistakes it for a number or a formula.
 */
import { crc32c } from "../../lib/crypto/crc32c.ts";

/** Everything that a user can edit in a file to change a key, a value or a header name. */
export interface ReadableContent {
  readonly text: string;
  readonly schemaId?: number | null;
  /** The full name of the Protobuf message. */
  readonly message?: string | null;
}

/** The original bytes cannot be used. The message continues a sentence that starts with the field's name. */
export class OriginalError extends Error {
  override name = "OriginalError";
}

const CHECKSUMS = /^([\da-f]{8})\.([\da-f]{8})\./;
const REPLACEMENT_CHARACTER = "\ufffd";

const encoder = new TextEncoder();
/** Allocating the bytes of a short text costs more than its checksum. */
const scratch = new Uint8Array(16 * 1024);

function checksum(bytes: Uint8Array): string {
  return (crc32c(bytes) >>> 0).toString(16).padStart(8, "0");
}

function readableChecksum({ text, schemaId, message }: ReadableContent): string {
  const covered = `${schemaId ?? ""} ${message ?? ""} ${text}`;
  const { read, written } = encoder.encodeInto(covered, scratch);
  return checksum(read === covered.length ? scratch.subarray(0, written) : encoder.encode(covered));
}

export function formatOriginal(bytes: Uint8Array, readable: ReadableContent): string {
  return `${readableChecksum(readable)}.${checksum(bytes)}.${bytes.toBase64()}`;
}

/**
 * Returns the original bytes, or null if the readable content was edited and must be encoded instead.
 * Throws `OriginalError` if neither can be trusted.
 */
export function parseOriginal(original: string, readable: ReadableContent): Uint8Array | null {
  const match = CHECKSUMS.exec(original);
  if (match === null) throw corrupt();
  const [prefix, textChecksum, bytesChecksum] = match;
  if (textChecksum !== readableChecksum(readable)) {
    if (readable.schemaId != null || !readable.text.includes(REPLACEMENT_CHARACTER)) return null;
    throw new OriginalError(
      "no longer matches the text, which was edited and has U+FFFD in place of binary data; " +
        "export the record as hex or base64 and edit that",
    );
  }
  const bytes = decodeBase64(original.slice(prefix.length));
  if (checksum(bytes) !== bytesChecksum) throw corrupt();
  return bytes;
}

function decodeBase64(text: string): Uint8Array {
  try {
    return Uint8Array.fromBase64(text);
  } catch (error) {
    throw error instanceof SyntaxError ? corrupt() : error;
  }
}

function corrupt(): OriginalError {
  return new OriginalError(
    "is truncated or corrupt; export the record again, or remove this field to import the readable text",
  );
}
