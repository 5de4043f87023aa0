/** Validates and encodes the records of one topic. The results share no memory with the caller's objects. */
import { estimateRecordSize } from "../../../client/producer/producer.ts";
import { withoutSchemaId } from "../../../client/schema_registry/wire_format.ts";
import { isAscii } from "../../../lib/ascii.ts";
import type { RecordInput } from "../../../protocol/records/builder.ts";
import type { Headers } from "../../../protocol/records/encoded_record.ts";
import type { Codec } from "../../codecs.d.ts";
import { codec as builtIn } from "../../codecs/codecs.ts";
import { describe } from "../../codecs/describe.ts";
import { textEncoders } from "../../codecs/json.ts";
import { pooledEncoder } from "../../codecs/pooled_encoders.ts";
import { usesSchemaIds } from "../../codecs/registry/schema_id_headers.ts";
import { encodeUtf8 } from "../../codecs/utf8.ts";
import { allocate, pooledCopy } from "../../runtime/bytes.ts";
import { messageOf } from "../../runtime/thrown.ts";
import type { ProducerRecord } from "../api.d.ts";

export type AnyRecord = ProducerRecord<unknown, unknown>;

/** The objects of a buffered record count against the buffer too, so that empty records fill it. */
const RECORD_HEAP_BYTES = 256;

export function bufferedSize(record: RecordInput): number {
  return RECORD_HEAP_BYTES + estimateRecordSize(record);
}

/** Unlike `instanceof`, the tag also matches an array of another realm. */
function isBytes(value: unknown): value is Uint8Array {
  return (value as Uint8Array | undefined)?.[Symbol.toStringTag] === "Uint8Array";
}

function requireNatural(name: string, value: number | undefined): void {
  if (value === undefined || (Number.isSafeInteger(value) && value >= 0)) return;
  const shown = typeof value === "number" ? value : `(${describe(value)})`;
  throw new RangeError(`Invalid ${name} ${shown}: use an integer of at least 0`);
}

export function requireRecord(record: AnyRecord): void {
  if (typeof record !== "object" || record === null) {
    throw new TypeError(
      `A record must be an object such as { key, value }, but got ${describe(record)}`,
    );
  }
  for (const name in record) {
    if (name === "value" || name === "key" || name === "headers") continue;
    if (name === "partition" || name === "timestamp") continue;
    throw new TypeError(
      `Unknown field "${name}" of a record: use key, value, headers, partition, timestamp`,
    );
  }
  if (record.value === undefined) {
    throw new TypeError("A record needs a value: use null for a tombstone");
  }
  requireNatural("partition", record.partition);
  requireNatural("timestamp", record.timestamp);
}

function encodeHeader(header: unknown): Headers[number] {
  if (!Array.isArray(header) || typeof header[0] !== "string") {
    throw new TypeError("Each header in a list must be a [name, value] pair");
  }
  const [name, value] = header;
  const key = encodeUtf8(name, allocate);
  if (value === null) return [key, null];
  if (typeof value === "string") return [key, encodeUtf8(value, allocate)];
  if (isBytes(value)) return [key, pooledCopy(value)];
  throw new TypeError(`Header "${name}" is ${describe(value)}: use a string, a Uint8Array or null`);
}

/** A string is ASCII, which a batch copies without a separate array. */
type Encoded = Uint8Array | string;

function isAsciiString(data: unknown): data is string {
  return typeof data === "string" && isAscii(data);
}

function encoderOf(codec: Codec<unknown>): (data: unknown) => Encoded {
  const pooled = pooledEncoder(codec.encode);
  if (codec.encode === builtIn.string.encode) {
    return (data) => isAsciiString(data) ? data : pooled!(data);
  }
  const stringify = textEncoders.get(codec.encode);
  if (stringify !== undefined) {
    const encodeText = encoderOf(builtIn.string as Codec<unknown>);
    return (data) => encodeText(stringify(data));
  }
  const isVerbatim = codec.encode === builtIn.bytes.encode;
  return pooled ?? ((data) => {
    const bytes = isVerbatim && isBytes(data) ? data : codec.encode(data);
    // A codec may reuse the result's memory.
    if (isBytes(bytes)) return pooledCopy(bytes);
    throw new TypeError(`encode() returned ${describe(bytes)} instead of a Uint8Array`);
  });
}

/**
 * A schema ID header describes the bytes that it arrived with, and overrides their prefix. It is stale if it is
 * forwarded with data that the library serializes again. Bytes and strings pass through, and a custom codec may need it.
 */
function replacesSchemaId(codec: Codec<unknown>): boolean {
  return usesSchemaIds(codec) ||
    (codec.format !== "string" && pooledEncoder(codec.encode) !== undefined);
}

/** Returns `RecordInput.asciiHeaders`, or undefined if the headers need `RecordEncoder.headers`. */
export function asciiHeadersOf(given: AnyRecord["headers"]): string[] | undefined {
  if (typeof given !== "object" || given === null || Symbol.iterator in given) return undefined;
  const names = Object.keys(given);
  const headers = new Array<string>(2 * names.length);
  for (let i = 0; i < names.length; i++) {
    const value = given[names[i]];
    // A schema ID header starts with an underscore, and may have to be removed.
    if (names[i][0] === "_" || !isAscii(names[i]) || !isAsciiString(value)) return undefined;
    headers[2 * i] = names[i];
    headers[2 * i + 1] = value;
  }
  return headers;
}

export class RecordEncoder {
  private readonly encodeKey: (data: unknown) => Encoded;
  private readonly encodeValue: (data: unknown) => Encoded;
  private readonly replacesKeyId: boolean;
  private readonly replacesValueId: boolean;

  constructor(private readonly topic: string, key: Codec<unknown>, value: Codec<unknown>) {
    this.encodeKey = encoderOf(key);
    this.encodeValue = encoderOf(value);
    this.replacesKeyId = replacesSchemaId(key);
    this.replacesValueId = replacesSchemaId(value);
  }

  /** Throws `TypeError` if the codec rejects the data. */
  encode(part: "key" | "value", data: unknown): Encoded | null {
    if (data === null || data === undefined) return null;
    try {
      return part === "key" ? this.encodeKey(data) : this.encodeValue(data);
    } catch (cause) {
      throw new TypeError(
        `Failed to encode a ${part} for topic "${this.topic}": ${messageOf(cause)}`,
        { cause },
      );
    }
  }

  headers(given: AnyRecord["headers"]): Headers | undefined {
    if (given === undefined) return undefined;
    const isList = Array.isArray(given);
    if (!isList && (typeof given !== "object" || given === null || Symbol.iterator in given)) {
      throw new TypeError("headers must be a plain object, or an array of [name, value] pairs");
    }
    let headers: Headers = (isList ? [...given] : Object.entries(given)).map(encodeHeader);
    if (this.replacesKeyId) headers = withoutSchemaId(headers, true);
    return this.replacesValueId ? withoutSchemaId(headers, false) : headers;
  }
}
