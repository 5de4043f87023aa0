/** Compiles the template of `consume --format`, whose tokens are those of kcat and rpk. */
import type { CompactRecord } from "../../client/record_files/write_compact.ts";
import { concatenate } from "../../lib/bytes.ts";
import { ArgumentError } from "../../lib/text/args.ts";

/** Returns the output for a record, in parts. */
export type RecordFormat = (partition: number, record: CompactRecord) => Uint8Array[];

type Part = (partition: number, record: CompactRecord) => Uint8Array;
type Content = (record: CompactRecord) => Uint8Array | null;

export const FORMAT_HELP = [
  "FORMAT tokens:",
  "  %t topic    %p partition    %o offset    %T or %d timestamp (Unix milliseconds)",
  "  %k key      %K key length   %h headers   %H number of headers",
  "  %v or %s value    %V or %S value length    %R value length as a big-endian int32",
  "  %k{hex} %k{base64} %v{hex} %v{base64} %d{iso}    %% %{ %}    \\n \\r \\t \\0 \\\\ \\xNN",
  "A null key or value is empty and has the length -1. Example: --format '%p:%o %k=%v\\n'",
].join("\n");

const encoder = new TextEncoder();
const NO_BYTES = new Uint8Array(0);

/** Matches a token with an optional modifier, an escape, or literal text. */
const ELEMENT = /%([kvsdTh]\{[^}]*\}?|.?)|\\(x[0-9a-fA-F]{2}|.?)|[^%\\]+/gsu;

const ESCAPES: ReadonlyMap<string, number> = new Map([
  ["n", 0x0a],
  ["r", 0x0d],
  ["t", 0x09],
  ["0", 0x00],
  ["\\", 0x5c],
]);

/** With `--schema`, the decoded JSON replaces the stored bytes, also for the lengths. */
export const keyOf: Content = ({ key, decodedKey }) =>
  decodedKey ? encoder.encode(decodedKey.json) : key;
export const valueOf: Content = ({ value, decodedValue }) =>
  decodedValue ? encoder.encode(decodedValue.json) : value;

function text(of: (record: CompactRecord) => string | number): Part {
  return (_, record) => encoder.encode(String(of(record)));
}

/** As in kcat, a null header value is printed as `NULL`. */
function headerBytes({ headers }: CompactRecord): Uint8Array {
  const parts = headers.flatMap(([name, value], index) => [
    encoder.encode(index === 0 ? "" : ","),
    name,
    encoder.encode("="),
    value ?? encoder.encode("NULL"),
  ]);
  return concatenate(parts);
}

function int32(value: number): Uint8Array {
  const bytes = new Uint8Array(4);
  new DataView(bytes.buffer).setInt32(0, value);
  return bytes;
}

/** A record without a timestamp has -1, and a producer can set one that no date can hold. */
function isoTime({ timestamp }: CompactRecord): string | number {
  const date = new Date(timestamp);
  return timestamp < 0 || Number.isNaN(date.getTime()) ? timestamp : date.toISOString();
}

function contentTokens(letter: string, of: Content): [string, Part][] {
  return [
    [letter, (_, record) => of(record) ?? NO_BYTES],
    [`${letter}{hex}`, text((record) => of(record)?.toHex() ?? "")],
    [`${letter}{base64}`, text((record) => of(record)?.toBase64() ?? "")],
    [letter.toUpperCase(), text((record) => of(record)?.length ?? -1)],
  ];
}

function tokens(topic: string): ReadonlyMap<string, Part> {
  return new Map<string, Part>([
    ["t", text(() => topic)],
    ["p", (partition) => encoder.encode(String(partition))],
    ["o", text(({ offset }) => offset)],
    ["T", text(({ timestamp }) => timestamp)],
    ["d", text(({ timestamp }) => timestamp)],
    ["d{iso}", text(isoTime)],
    ...contentTokens("k", keyOf),
    ...contentTokens("v", valueOf),
    ...contentTokens("s", valueOf),
    ["R", (_, record) => int32(valueOf(record)?.length ?? -1)],
    ["h", (_, record) => headerBytes(record)],
    ["H", text(({ headers }) => headers.length)],
  ]);
}

function escapedByte(escape: string): Uint8Array {
  const byte = escape.length === 3 ? parseInt(escape.slice(1), 16) : ESCAPES.get(escape);
  if (byte !== undefined) return Uint8Array.of(byte);
  throw new ArgumentError(`--format: unknown escape \\${escape}; write \\\\ for a backslash`);
}

/** Throws `ArgumentError` for an unknown token or escape, and for a template without tokens. */
export function compileFormat(template: string, topic: string): RecordFormat {
  const known = tokens(topic);
  const parts = Array.from(template.matchAll(ELEMENT), ([literal, token, escape]) => {
    if (escape !== undefined) return escapedByte(escape);
    if (token === undefined) return encoder.encode(literal);
    if (["%", "{", "}"].includes(token)) return encoder.encode(token);
    const part = known.get(token);
    if (part !== undefined) return part;
    throw new ArgumentError(
      `--format: unknown token %${token}; see --help for the tokens, or write %% for a percent sign`,
    );
  });
  if (parts.every((part) => part instanceof Uint8Array)) {
    throw new ArgumentError(
      `--format: "${template}" has no token, such as %v for the value; for JSON, use --json`,
    );
  }
  return (partition, record) =>
    parts.map((part) => part instanceof Uint8Array ? part : part(partition, record));
}
