import { allocate, writeUint64 } from "../../runtime/bytes.ts";
import type { WindowEntry } from "../model/stores.ts";

interface Held {
  readonly entry: WindowEntry;
  readonly windowedKey: Uint8Array;
}

/**
 * Reorders a scan as Kafka's suppression buffer does: by time, then by the key's bytes followed by the window's.
 * That differs from the store's order only if a key is a prefix of another. An entry is held back only while its
 * key is a prefix of the scan's current key, so the length of a key bounds the number of held entries.
 */
export function* inFinalOrder(entries: Iterable<WindowEntry>): Generator<WindowEntry> {
  /** Sorted, with the next one to yield last. */
  const held: Held[] = [];
  for (const entry of entries) {
    while (held.length > 0 && precedesKey(held[held.length - 1], entry)) yield held.pop()!.entry;
    held.push({ entry, windowedKey: windowedKey(entry) });
    if (held.length > 1) held.sort((a, b) => compareBytes(b.windowedKey, a.windowedKey));
  }
  while (held.length > 0) yield held.pop()!.entry;
}

/** Whether `held` precedes `next` and everything that the scan returns after it. */
function precedesKey(held: Held, next: WindowEntry): boolean {
  return held.entry.time < next.time || compareBytes(held.windowedKey, next.key) < 0;
}

function windowedKey({ key, time, tag }: WindowEntry): Uint8Array {
  const bytes = allocate(key.length + 16);
  bytes.set(key);
  writeUint64(bytes, key.length, time);
  writeUint64(bytes, key.length + 8, tag);
  return bytes;
}

function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const length = Math.min(a.length, b.length);
  for (let index = 0; index < length; index++) {
    if (a[index] !== b[index]) return a[index] - b[index];
  }
  return a.length - b.length;
}
