/** The raw Snappy format. Only this file imports the `snappy` binding. */
import { compressSync, uncompressSync } from "snappy";
import { plainBytes } from "../bytes.ts";

export function snappyCompress(bytes: Uint8Array): Uint8Array {
  return plainBytes(compressSync(bytes as never));
}

/**
 * Throws if the data is corrupt. The binding allocates whatever the length prefix specifies, so
 * check it with `snappyLength` first.
 */
export function snappyUncompress(bytes: Uint8Array): Uint8Array {
  return plainBytes(uncompressSync(bytes as never) as Uint8Array);
}

/** Returns the decompressed length from the length prefix, or -1 if the prefix is invalid. */
export function snappyLength(bytes: Uint8Array): number {
  let length = 0;
  for (let i = 0; i < 5 && i < bytes.length; i++) {
    length += (bytes[i] & 0x7f) * 2 ** (7 * i);
    if (bytes[i] < 0x80) return length;
  }
  return -1;
}
