/** Strict UTF-8. The default replacement character would merge different keys into one. */

/** Up to this length, a loop over ASCII is several times faster than a call into the runtime. */
const LOOP_CHARACTERS_MAX = 64;

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

export function encodeUtf8(text: string): Uint8Array {
  if (text.length <= LOOP_CHARACTERS_MAX) {
    const bytes = new Uint8Array(text.length);
    let bits = 0;
    for (let i = 0; i < text.length; i++) bits |= bytes[i] = text.charCodeAt(i);
    if (bits < 0x80) return bytes;
  }
  if (text.isWellFormed()) return encoder.encode(text);
  throw new TypeError(
    "The string has an unpaired surrogate, which UTF-8 cannot represent: call toWellFormed()",
  );
}

/** Keeps a byte order mark, as Java does. */
export function decodeUtf8(bytes: Uint8Array): string {
  try {
    return decoder.decode(bytes);
  } catch (cause) {
    throw new TypeError(`The ${bytes.length} bytes are not valid UTF-8`, { cause });
  }
}
