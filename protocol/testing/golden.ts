/**
 * Checks the codecs against bytes serialized by Kafka's own classes. Each line is one case,
 * `{"name", "version", "hex", "json"}`, with `json` in the format of Kafka's converters.
 */
import { messageByName } from "../all_messages.ts";
import { compileDecoder, compileEncoder } from "../codec/compile.ts";
import { interpretDecode, interpretEncode } from "../codec/interpret.ts";
import { fromJson, type Json, toJson } from "../codec/json.ts";
import { Reader } from "../codec/reader.ts";
import { Writer } from "../codec/writer.ts";
import type { Message } from "../schema/schema.ts";

type Value = Record<string, unknown>;

interface CodecUnderTest {
  readonly name: string;
  decode(message: Message, version: number, reader: Reader): Value;
  encode(message: Message, version: number, value: Value, writer: Writer): void;
}

const CODECS: readonly CodecUnderTest[] = [
  {
    name: "compiled",
    decode: (message, version, reader) => compileDecoder(message, version)(reader),
    encode: (message, version, value, writer) => compileEncoder(message, version)(writer, value),
  },
  { name: "interpreted", decode: interpretDecode, encode: interpretEncode },
];

export interface GoldenCase {
  readonly name: string;
  readonly version: number;
  readonly hex: string;
  readonly json: Json;
}

/**
 * Checks one line with both codecs: decodes `hex` and compares it with `json`, then encodes `json`
 * and compares it with `hex`. Returns the mismatch, or null.
 */
export function checkGoldenLine(line: string): string | null {
  let golden: GoldenCase;
  try {
    golden = JSON.parse(line);
  } catch (error) {
    return `not JSON: ${(error as Error).message}`;
  }
  return checkGoldenCase(golden);
}

/** Like `checkGoldenLine`, for a parsed case. */
export function checkGoldenCase(golden: GoldenCase): string | null {
  const { name, version, hex, json } = golden;
  if (typeof name !== "string" || typeof version !== "number" || typeof hex !== "string") {
    return "name, version or hex is missing";
  }
  const named = messageByName(name);
  if (named === undefined) return `unknown message ${name}`;
  for (const codec of CODECS) {
    const problem = checkCodec(codec, named.message, version, hex, json);
    if (problem !== null) return `${name} v${version}, ${codec.name} codec: ${problem}`;
  }
  return null;
}

function checkCodec(
  codec: CodecUnderTest,
  message: Message,
  version: number,
  hex: string,
  json: Json,
): string | null {
  try {
    const expected = fromJson(message, version, json);
    const reader = new Reader(Uint8Array.fromHex(hex));
    const decoded = codec.decode(message, version, reader);
    if (reader.remaining > 0) return `${reader.remaining} bytes left over`;
    const got = JSON.stringify(toJson(message, version, decoded));
    const want = JSON.stringify(toJson(message, version, expected));
    if (got !== want) return `decoded ${difference(got, want)}`;
    const writer = new Writer();
    codec.encode(message, version, expected, writer);
    const encoded = writer.finish().toHex();
    if (encoded !== hex) return `encoded ${difference(encoded, hex)}`;
    return null;
  } catch (error) {
    return `${(error as Error).name}: ${(error as Error).message}`;
  }
}

/** Describes the first difference between two strings, with some context. */
function difference(got: string, want: string): string {
  let at = 0;
  while (at < got.length && got[at] === want[at]) at++;
  const from = Math.max(0, at - 20);
  const excerpt = (text: string) => `"${text.slice(from, at + 40)}"`;
  return `${excerpt(got)}, expected ${excerpt(want)} (first difference at character ${at})`;
}
