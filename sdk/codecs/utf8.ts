/** Strict UTF-8. The default replacement character would merge different keys into one. */
import { copyRange } from "../../lib/bytes.ts";
import { type Allocate, allocateDedicated } from "./pooled_encoders.ts";

/** Up to this length, a loop over ASCII is several times faster than a call into the runtime. */
const LOOP_CHARACTERS_MAX = 64;
/** The same for decoding. V8 represents a longer concatenation as a tree, which is slow to read. */
const LOOP_BYTES_MAX = 12;

/** A UTF-16 code unit takes at most three bytes. */
const SCRATCH_CHARACTERS = 2048;
const scratch = new Uint8Array(3 * SCRATCH_CHARACTERS);

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
/** Deno has a fast path only for this kind. */
const lenientDecoder = new TextDecoder("utf-8", { ignoreBOM: true });

export function encodeUtf8(text: string, allocate: Allocate = allocateDedicated): Uint8Array {
  if (text.length <= LOOP_CHARACTERS_MAX) {
    const bytes = allocate(text.length);
    let bits = 0;
    for (let i = 0; i < text.length; i++) bits |= bytes[i] = text.charCodeAt(i);
    if (bits < 0x80) return bytes;
  }
  if (!text.isWellFormed()) {
    throw new TypeError(
      "The string has an unpaired surrogate, which UTF-8 cannot represent: call toWellFormed()",
    );
  }
  if (text.length > SCRATCH_CHARACTERS) return encoder.encode(text);
  const bytes = allocate(encoder.encodeInto(text, scratch).written);
  copyRange(scratch, 0, bytes.length, bytes, 0);
  return bytes;
}

/** Keeps a byte order mark, as Java does. */
export function decodeUtf8(bytes: Uint8Array): string {
  if (bytes.length <= LOOP_BYTES_MAX) {
    let text = "";
    for (let i = 0; i < bytes.length && bytes[i] < 0x80; i++) text += String.fromCharCode(bytes[i]);
    if (text.length === bytes.length) return text;
  }
  const text = lenientDecoder.decode(bytes);
  if (!text.includes("\ufffd")) return text;
  try {
    return decoder.decode(bytes);
  } catch (cause) {
    throw new TypeError(`The ${bytes.length} bytes are not valid UTF-8`, { cause });
  }
}
