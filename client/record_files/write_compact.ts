/** Serializes records to the compact JSON of `consume --json`. Bytes that are not UTF-8 become base64. */
import { parseExactJson } from "../../lib/text/exact_json.ts";
import type { Record } from "../../protocol/records/read.ts";
import { formatOriginal } from "./original.ts";

/** A key or value decoded with its schema. */
export interface SchemaRendering {
  readonly json: string;
  readonly id: number;
  readonly fingerprint: string;
  /** The full name of the Protobuf message. */
  readonly message?: string;
}

export interface CompactRecord extends Record {
  readonly transaction?: "committed" | "aborted" | "pending" | null;
  readonly decodedKey?: SchemaRendering | null;
  readonly decodedValue?: SchemaRendering | null;
}

const strict = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Null if the bytes are not UTF-8. A byte-order mark is kept as a character. */
export function utf8Text(bytes: Uint8Array): string | null {
  try {
    return strict.decode(bytes);
  } catch (error) {
    if (error instanceof TypeError) return null;
    throw error;
  }
}

function fields(
  name: string,
  bytes: Uint8Array | null,
  decoded?: SchemaRendering | null,
): { [name: string]: unknown } {
  if (bytes === null) return { [name]: null };
  if (decoded == null) {
    const text = utf8Text(bytes);
    return text === null ? { [`${name}Base64`]: bytes.toBase64() } : { [name]: text };
  }
  const { id, message, fingerprint } = decoded;
  const value = parseExactJson(decoded.json);
  // Parsing normalizes whitespace and key order, so the checksum must cover the text as it is written.
  const original = formatOriginal(bytes, { text: JSON.stringify(value), schemaId: id, message });
  const schema = { id, message, fingerprint };
  return { [name]: value, [`${name}Schema`]: schema, [`${name}Original`]: original };
}

/** One record, without a trailing newline. */
export function formatCompact(topic: string, partition: number, record: CompactRecord): string {
  const { transaction } = record;
  return JSON.stringify({
    topic,
    partition,
    offset: record.offset,
    timestamp: record.timestamp,
    ...fields("key", record.key, record.decodedKey),
    ...fields("value", record.value, record.decodedValue),
    headers: record.headers.map(([name, value]) => ({
      ...fields("name", name),
      ...fields("value", value),
    })),
    transaction: transaction === "aborted" || transaction === "pending" ? transaction : undefined,
  });
}
