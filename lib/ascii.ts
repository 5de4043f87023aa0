/** Copies ASCII strings into buffers without creating a view for each, which costs more than the copy. */
import { Buffer } from "node:buffer";

const buffers = new WeakMap<Uint8Array, Buffer>();

export function isAscii(text: string): boolean {
  return Buffer.byteLength(text) === text.length;
}

export function writeAscii(text: string, target: Uint8Array, at: number): void {
  let buffer = buffers.get(target);
  if (buffer === undefined) {
    buffers.set(target, buffer = Buffer.from(target.buffer, target.byteOffset, target.length));
  }
  buffer.write(text, at, text.length, "latin1");
}
