/**
 * UTF-8 conversion that matches Java's `String`, which Kafka's clients and brokers use. Names are
 * compared, so both sides must preserve a byte order mark and replace malformed input in the same
 * way.
 */

const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
const encoder = new TextEncoder();

const REPLACEMENT = "\ufffd";
/** A byte that never occurs in valid UTF-8. */
const ILL_FORMED = 0xff;

/** Decodes UTF-8, replacing malformed sequences with U+FFFD. */
export function textFromUtf8(bytes: Uint8Array): string {
  const text = decoder.decode(bytes);
  return text.includes(REPLACEMENT) ? decoder.decode(withoutSurrogates(bytes)) : text;
}

/**
 * Java replaces an encoded surrogate with one U+FFFD, whereas `TextDecoder` replaces each of its
 * bytes.
 */
function withoutSurrogates(bytes: Uint8Array): Uint8Array {
  const isBetween = (at: number, min: number, max: number) => bytes[at] >= min && bytes[at] <= max;
  const output = new Uint8Array(bytes.length);
  let length = 0;
  for (let at = 0; at < bytes.length; at++) {
    if (bytes[at] !== 0xed || !isBetween(at + 1, 0xa0, 0xbf)) output[length++] = bytes[at];
    else {
      output[length++] = ILL_FORMED;
      at += isBetween(at + 2, 0x80, 0xbf) ? 2 : 1;
    }
  }
  return output.subarray(0, length);
}

/** Encodes a string as UTF-8, replacing each unpaired surrogate with a question mark. */
export function utf8FromText(text: string): Uint8Array {
  return encoder.encode(text.isWellFormed() ? text : text.replace(/\p{Surrogate}/gu, "?"));
}
