/** Builds the public record objects of one topic. */
import { schemaIdHeader } from "../../../client/schema_registry/wire_format.ts";
import type { Codec } from "../../codecs.d.ts";
import { bindCodec } from "../../codecs/binding.ts";
import { codec as codecs } from "../../codecs/codecs.ts";
import { textDecoders } from "../../codecs/json.ts";
import { schemaIdHeaders } from "../../codecs/registry/schema_id_headers.ts";
import type { ConsumerRecord } from "../api.d.ts";
import type { AnyTopic } from "../topics.ts";
import type { RecordBuffer } from "./record_buffer.ts";

export type AnyRecord = ConsumerRecord<unknown, unknown>;

const NO_HEADERS: AnyRecord["headers"] = Object.freeze({});
const NO_RAW_HEADERS: AnyRecord["rawHeaders"] = Object.freeze([]);

/** Up to this length, a loop over ASCII is faster than a call into the runtime. */
const LOOP_BYTES_MAX = 8;

interface Utf8Slicing {
  utf8Slice(start: number, end: number): string;
}

/** Replaces invalid UTF-8. */
function textAt({ data }: RecordBuffer, start: number, length: number): string {
  const end = start + length;
  if (length <= LOOP_BYTES_MAX) {
    let text = "";
    for (let i = start; i < end && data[i] < 0x80; i++) text += String.fromCharCode(data[i]);
    if (text.length === length) return text;
  }
  // Every supported runtime has this method, which skips the argument handling of `toString`.
  return (data as unknown as Utf8Slicing).utf8Slice(start, end);
}

function bytesOf<T>({ cursor }: RecordBuffer, codec: Codec<T>, isKey: boolean): Uint8Array | null {
  const bytes = isKey ? cursor.key : cursor.value;
  if (bytes === null || codec.load === undefined || cursor.headerCount === 0) return bytes;
  const header = schemaIdHeader(cursor.headers(), isKey);
  if (header !== undefined) schemaIdHeaders.set(bytes, header);
  return bytes;
}

function decodePart<T>(buffer: RecordBuffer, codec: Codec<T>, isKey: boolean): T | null {
  const { cursor } = buffer;
  const length = isKey ? cursor.keyLength : cursor.valueLength;
  if (length < 0) return null;
  const isString = codec as unknown === codecs.string;
  const parse = isString ? undefined : textDecoders.get(codec.decode);
  if (isString || parse !== undefined) {
    const text = textAt(buffer, isKey ? cursor.keyStart : cursor.valueStart, length);
    if (!text.includes("\ufffd")) return (parse ? parse(text) ?? null : text) as T | null;
  }
  return codec.decode(bytesOf(buffer, codec, isKey)!) ?? null;
}

/** The last header name of each length. Names repeat, and a new string is slow as a property key. */
const recentNames: string[] = Array.from({ length: 64 }, () => "");

function nameAt(buffer: RecordBuffer, start: number, length: number): string {
  if (length >= recentNames.length) return textAt(buffer, start, length);
  const recent = recentNames[length];
  let same = 0;
  while (same < recent.length && recent.charCodeAt(same) === buffer.data[start + same]) same++;
  return same === length ? recent : recentNames[length] = textAt(buffer, start, length);
}

/** V8 keeps an array of up to this length on its heap, where a loop fills it faster than a view does. */
const HEAP_ARRAY_BYTES_MAX = 64;

function copyAt({ data }: RecordBuffer, start: number, length: number): Uint8Array {
  if (length > HEAP_ARRAY_BYTES_MAX) return new Uint8Array(data.subarray(start, start + length));
  const copy = new Uint8Array(length);
  for (let i = 0; i < length; i++) copy[i] = data[start + i];
  return copy;
}

function headersOf(buffer: RecordBuffer): Pick<AnyRecord, "headers" | "rawHeaders"> {
  let headers: Record<string, string | null> = {};
  const rawHeaders = buffer.cursor.mapHeaders((nameStart, nameLength, start, length) => {
    const name = nameAt(buffer, nameStart, nameLength);
    const text = length < 0 ? null : textAt(buffer, start, length);
    // Assigning this name would set the prototype.
    if (name === "__proto__") headers = { ...headers, [name]: text };
    else headers[name] = text;
    return [name, length < 0 ? null : copyAt(buffer, start, length)] as const;
  });
  return { headers, rawHeaders };
}

export class RecordDecoder<K = unknown, V = unknown> {
  readonly mustLoad: boolean;

  constructor(
    private readonly topic: string,
    private readonly key: Codec<K>,
    private readonly value: Codec<V>,
  ) {
    this.mustLoad = key.load !== undefined || value.load !== undefined;
  }

  static async bind({ name: topic, key, value }: AnyTopic): Promise<RecordDecoder> {
    return new RecordDecoder(
      topic,
      await bindCodec(key, { topic, part: "key", use: "source" }),
      await bindCodec(value, { topic, part: "value", use: "source" }),
    );
  }

  /** Returns a promise if the buffer's current record cannot be decoded yet. */
  load(buffer: RecordBuffer): Promise<unknown> | undefined {
    const key = loadPart(buffer, this.key, true);
    const value = loadPart(buffer, this.value, false);
    return (key ?? value) && Promise.all([key, value]);
  }

  /** Decodes the buffer's current record. The result does not retain the batch. */
  decode(buffer: RecordBuffer, partition: number): ConsumerRecord<K, V> {
    const found = buffer.cursor.headerCount === 0 ? null : headersOf(buffer);
    return {
      topic: this.topic,
      partition,
      offset: buffer.offset,
      key: decodePart(buffer, this.key, true),
      value: decodePart(buffer, this.value, false),
      headers: found?.headers ?? NO_HEADERS,
      rawHeaders: found?.rawHeaders ?? NO_RAW_HEADERS,
      timestamp: buffer.timestamp,
    };
  }
}

function loadPart<T>(
  buffer: RecordBuffer,
  codec: Codec<T>,
  isKey: boolean,
): Promise<void> | undefined {
  if (codec.load === undefined) return undefined;
  const bytes = bytesOf(buffer, codec, isKey);
  try {
    return bytes === null ? undefined : codec.load(bytes);
  } catch (error) {
    return Promise.reject(error);
  }
}
