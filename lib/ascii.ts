/** Copies ASCII strings into buffers without creating a view for each, which costs more than the copy. */
import { Buffer } from "node:buffer";

/** Up to this length, a loop is faster than a call into the runtime. */
const LOOP_CHARACTERS_MAX = 24;

type Latin1Buffer = Buffer & { latin1Write(text: string, at: number, length: number): number };

const buffers = new WeakMap<Uint8Array, Buffer>();

export function isAscii(text: string): boolean {
  return Buffer.byteLength(text) === text.length;
}

export function writeAscii(text: string, target: Uint8Array, at: number): void {
  if (text.length <= LOOP_CHARACTERS_MAX) {
    for (let i = 0; i < text.length; i++) target[at + i] = text.charCodeAt(i);
    return;
  }
  let buffer = buffers.get(target);
  if (buffer === undefined) {
    buffers.set(target, buffer = Buffer.from(target.buffer, target.byteOffset, target.length));
  }
  // Every supported runtime has this method, which skips the argument handling of `write`.
  (buffer as Latin1Buffer).latin1Write(text, at, text.length);
}
