/** Manifest entries without objects. */
import type { Entry } from "../remote/manifest.ts";

/** Each record has 10 bytes, and its timestamp is the offset after it. */
export function entry(baseOffset: number, nextOffset: number): Entry {
  const logBytes = 10 * (nextOffset - baseOffset);
  return {
    name: `${baseOffset}-${nextOffset}.data`,
    baseOffset,
    nextOffset,
    logBytes,
    storedBytes: logBytes,
    maxTimestamp: nextOffset,
    uploadedMs: 0,
    keyIds: [],
    chunks: [],
  };
}

/** Returns entries of one record each, from offset 0. */
export function firstEntries(length: number): Entry[] {
  return Array.from({ length }, (_, offset) => entry(offset, offset + 1));
}
