/**
 * String literals. A literal denotes bytes, which need not be UTF-8. In memory, a byte that is not part of a valid
 * UTF-8 sequence is the lone surrogate U+DC00 + byte (as in Python's `surrogateescape`), so nothing is lost.
 */

const ESCAPE =
  /\\(?:[xX]([\da-fA-F]{1,2})|([0-7]{1,3})|u([\da-fA-F]{4})|U(00(?:0[\da-fA-F]|10)[\da-fA-F]{4})|([^]))/g;
const SURROGATE_PAIR = /\\\\|\\u(d[89ab][\da-f]{2})\\u(d[c-f][\da-f]{2})/gi;
const RAW_BYTE = /([\uDC80-\uDCFF])/u;
const RAW_BYTE_BASE = 0xdc00;

const CONTROLS: Readonly<Record<string, string>> = {
  a: "\x07",
  b: "\b",
  f: "\f",
  n: "\n",
  r: "\r",
  t: "\t",
  v: "\v",
};
const ESCAPES: ReadonlyMap<string, string> = new Map([
  ...Object.entries(CONTROLS).map(([letter, control]) => [control, `\\${letter}`] as const),
  ...[..."\\'\""].map((character) => [character, `\\${character}`] as const),
]);

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

const rawByte = (byte: number) => String.fromCharCode(byte < 0x80 ? byte : RAW_BYTE_BASE + byte);
const octal = (byte: number) => `\\${byte.toString(8).padStart(3, "0")}`;

export function stringToBytes(text: string): Uint8Array {
  if (text.isWellFormed()) return encoder.encode(text);
  return Uint8Array.from(
    text.split(RAW_BYTE).flatMap((part, i) => {
      return i % 2 === 0 ? [...encoder.encode(part)] : part.charCodeAt(0) - RAW_BYTE_BASE;
    }),
  );
}

export function bytesToString(bytes: Uint8Array): string {
  const decoded = decoder.decode(bytes);
  if (!decoded.includes("\uFFFD")) return decoded;
  let text = "";
  for (let at = 0; at < bytes.length;) {
    const first = bytes[at];
    const length = first >= 0xf0 ? 4 : first >= 0xe0 ? 3 : first >= 0xc0 ? 2 : 1;
    const sequence = bytes.subarray(at, at + length);
    const character = decoder.decode(sequence);
    const isValid = !character.includes("\uFFFD") || sequence.toHex() === "efbfbd";
    text += isValid ? character : rawByte(first);
    at += isValid ? length : 1;
  }
  return text;
}

function codePoint(code: number): string {
  if (code < 0xd800 || code > 0xdfff) return String.fromCodePoint(code);
  // protoc encodes an unpaired surrogate like any other code point.
  return [0xed, 0x80 | code >> 6 & 0x3f, 0x80 | code & 0x3f].map(rawByte).join("");
}

/** The value of adjacent literals, given without their quotes. A UTF-8 sequence may span several. */
export function unescapeLiterals(literals: readonly string[]): string {
  const text = literals.map((literal) => {
    const paired = literal.toWellFormed().replace(SURROGATE_PAIR, (match, high, low) => {
      if (high === undefined) return match;
      return String.fromCharCode(parseInt(high, 16), parseInt(low, 16));
    });
    return paired.replace(ESCAPE, (_, hex, digits, short, long, other) => {
      if (other !== undefined) return CONTROLS[other] ?? other;
      if (hex !== undefined) return rawByte(parseInt(hex, 16));
      if (digits !== undefined) return rawByte(parseInt(digits, 8) & 0xff);
      return codePoint(parseInt(short ?? long, 16));
    });
  }).join("");
  return text.isWellFormed() ? text : bytesToString(stringToBytes(text));
}

/** As Confluent and earlier versions read a literal: each escaped byte is a character, and `\U` is a `U`. */
export function unescapeLegacy(literal: string): string {
  return literal.replace(ESCAPE, (match, hex, digits, short, long, other) => {
    if (long !== undefined) return match.slice(1);
    if (other !== undefined) return CONTROLS[other] ?? other;
    return String.fromCharCode(digits ? parseInt(digits, 8) : parseInt(hex ?? short, 16));
  });
}

/** A literal as Confluent writes it, except that NUL and invalid UTF-8 are escaped, as protoc requires. */
export function quote(text: string, isLegacy = false): string {
  const escaped = text.replace(/[\p{Cc}\\'"\uDC80-\uDCFF]/gu, (character) => {
    const code = character.charCodeAt(0);
    const isByte = !isLegacy && (code === 0 || code > RAW_BYTE_BASE);
    return isByte ? octal(code & 0xff) : ESCAPES.get(character) ?? character;
  });
  return `"${escaped}"`;
}

/** The default of a `bytes` field as descriptors store it: C-escaped ASCII. */
export function escapeBytes(text: string): string {
  return Array.from(stringToBytes(text), (byte) => {
    const character = String.fromCharCode(byte);
    if ("\n\r\t\\'\"".includes(character)) return ESCAPES.get(character)!;
    return byte < 0x20 || byte > 0x7e ? octal(byte) : character;
  }).join("");
}
