/**
 * The keys of entries and their orders. An entry's key is also the key of its changelog record, so it must not change:
 * the plain key in a key-value store, and `key, time: uint64, tag: uint64` (big-endian) in a window store.
 */
import { copyRange } from "../../../lib/bytes.ts";
import {
  allocate,
  compareRanges,
  copyOf,
  hashOf,
  pooledCopy,
  readUint64,
  writeUint32,
  writeUint64,
} from "../../runtime/bytes.ts";
import type { StoreKind } from "../model/stores.ts";

const TIME_BYTES = 8;
const TAG_BYTES = 8;
const LENGTH_BYTES = 4;
/** As many as a double holds exactly. */
const RANKED_BYTES = 6;
export const WINDOW_SUFFIX_BYTES = TIME_BYTES + TAG_BYTES;

/** Its time is not a safe integer, so no range includes it. */
export const HEADER_KEY: Uint8Array = new Uint8Array(WINDOW_SUFFIX_BYTES).fill(0xff);

export function windowKey(key: Uint8Array, time: number, tag: number): Uint8Array {
  const bytes = allocate(key.length + WINDOW_SUFFIX_BYTES);
  copyRange(key, 0, key.length, bytes, 0);
  writeUint64(bytes, key.length, time);
  writeUint64(bytes, key.length + TIME_BYTES, tag);
  return bytes;
}

export function timeOf(entryKey: Uint8Array): number {
  return readUint64(entryKey, entryKey.length - WINDOW_SUFFIX_BYTES);
}

export function tagOf(entryKey: Uint8Array): number {
  return readUint64(entryKey, entryKey.length - TAG_BYTES);
}

export interface Order {
  readonly compare: typeof compareRanges;
  /** Indexes in memory sort by this first, which is faster. It must not contradict `compare` within any range that is read. */
  rank(key: Uint8Array): number;
  /** Encodes a key so that comparing unsigned bytes gives this order. */
  toSortable(key: Uint8Array): Uint8Array;
  /** Returns new bytes. */
  fromSortable(sortable: Uint8Array): Uint8Array;
}

export const BY_BYTES: Order = {
  compare: compareRanges,
  rank(key) {
    let prefix = 0;
    for (let i = 0; i < RANKED_BYTES; i++) prefix = prefix * 256 + (i < key.length ? key[i] : 0);
    return prefix;
  },
  toSortable: (key) => key,
  fromSortable: pooledCopy,
};

/**
 * Orders by length first, which keeps the entries of a key together even if it is a prefix of another key. A range
 * must not span several keys.
 */
export const BY_KEY: Order = {
  compare: (a, aStart, aEnd, b, bStart, bEnd) =>
    aEnd - aStart - (bEnd - bStart) || compareRanges(a, aStart, aEnd, b, bStart, bEnd),
  rank: (key) => hashOf(key, key.length - WINDOW_SUFFIX_BYTES),
  toSortable(key) {
    const sortable = allocate(LENGTH_BYTES + key.length);
    writeUint32(sortable, 0, key.length);
    copyRange(key, 0, key.length, sortable, LENGTH_BYTES);
    return sortable;
  },
  fromSortable: (sortable) => copyOf(sortable, LENGTH_BYTES, sortable.length),
};

/** The sortable form is `time, key, 0, 0, tag`, with each 0 in the key escaped as `0, 1`. */
export const BY_TIME: Order = {
  compare(a, aStart, aEnd, b, bStart, bEnd) {
    const aTime = aEnd - WINDOW_SUFFIX_BYTES;
    const bTime = bEnd - WINDOW_SUFFIX_BYTES;
    return compareRanges(a, aTime, aEnd - TAG_BYTES, b, bTime, bEnd - TAG_BYTES) ||
      compareRanges(a, aStart, aTime, b, bStart, bTime) ||
      compareRanges(a, aEnd - TAG_BYTES, aEnd, b, bEnd - TAG_BYTES, bEnd);
  },
  rank: timeOf,
  toSortable(key) {
    const keyEnd = key.length - WINDOW_SUFFIX_BYTES;
    const sortable = allocate(key.length + countZeros(key, 0, keyEnd) + 2);
    copyRange(key, keyEnd, keyEnd + TIME_BYTES, sortable, 0);
    for (let from = 0, to = TIME_BYTES; from < keyEnd; from++) {
      sortable[to++] = key[from];
      if (key[from] === 0) sortable[to++] = 1;
    }
    copyRange(key, keyEnd + TIME_BYTES, key.length, sortable, sortable.length - TAG_BYTES);
    return sortable;
  },
  fromSortable(sortable) {
    const escapedEnd = sortable.length - TAG_BYTES - 2;
    const key = allocate(sortable.length - countZeros(sortable, TIME_BYTES, escapedEnd) - 2);
    let to = 0;
    for (let from = TIME_BYTES; from < escapedEnd; from += sortable[from] === 0 ? 2 : 1) {
      key[to++] = sortable[from];
    }
    copyRange(sortable, 0, TIME_BYTES, key, to);
    copyRange(sortable, escapedEnd + 2, sortable.length, key, to + TIME_BYTES);
    return key;
  },
};

export const ORDERS: Readonly<Record<StoreKind, readonly Order[]>> = {
  keyValue: [BY_BYTES],
  window: [BY_TIME, BY_KEY],
};

export function compareKeys(order: Order, a: Uint8Array, b: Uint8Array): number {
  return order.compare(a, 0, a.length, b, 0, b.length);
}

function countZeros(bytes: Uint8Array, start: number, end: number): number {
  let count = 0;
  for (let i = start; i < end; i++) if (bytes[i] === 0) count++;
  return count;
}
