/** Operations on ranges of bytes that are faster than the built-in ones for short keys and values. */
import { copyRange } from "../../lib/bytes.ts";

const POOL_BYTES = 8192;

export const NO_BYTES: Uint8Array = new Uint8Array(0);

let pool = new ArrayBuffer(0);
let poolUsed = 0;

/** Returns zeroed bytes. Short arrays share an `ArrayBuffer`, like Node's buffers, because creating one is slow. */
export function allocate(length: number): Uint8Array {
  if (length > POOL_BYTES / 4) return new Uint8Array(length);
  if (poolUsed + length > pool.byteLength) {
    pool = new ArrayBuffer(POOL_BYTES);
    poolUsed = 0;
  }
  const bytes = new Uint8Array(pool, poolUsed, length);
  // The alignment lets a codec view its bytes as a `Float64Array`.
  poolUsed += (length + 7) & ~7;
  return bytes;
}

export function copyOf(source: Uint8Array, start: number, end: number): Uint8Array {
  const copy = allocate(end - start);
  copyRange(source, start, end, copy, 0);
  return copy;
}

export function pooledCopy(bytes: Uint8Array): Uint8Array {
  return copyOf(bytes, 0, bytes.length);
}

/** Compares as unsigned bytes. A prefix comes first. */
export function compareRanges(
  a: Uint8Array,
  aStart: number,
  aEnd: number,
  b: Uint8Array,
  bStart: number,
  bEnd: number,
): number {
  const length = Math.min(aEnd - aStart, bEnd - bStart);
  for (let i = 0; i < length; i++) {
    const difference = a[aStart + i] - b[bStart + i];
    if (difference !== 0) return difference;
  }
  return aEnd - aStart - (bEnd - bStart);
}

/** Producers choose the keys, so they must not be able to predict which ones collide. */
const HASH_SEED = Math.floor(Math.random() * 2 ** 31);

/** Hashes the bytes before `end` to a non-negative integer, which differs between processes. */
export function hashOf(bytes: Uint8Array, end: number): number {
  let hash = HASH_SEED;
  for (let i = 0; i < end; i++) {
    hash = Math.imul(hash ^ bytes[i], 0x9e3779b1);
    hash ^= hash >>> 15;
  }
  return Math.imul(hash, 0x85ebca6b) >>> 2;
}

export function writeUint32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
}

export function writeUint64(bytes: Uint8Array, at: number, value: number): void {
  writeUint32(bytes, at, Math.floor(value / 2 ** 32));
  writeUint32(bytes, at + 4, value >>> 0);
}

export function readUint64(bytes: Uint8Array, at: number): number {
  return readUint32(bytes, at) * 2 ** 32 + readUint32(bytes, at + 4);
}

function readUint32(bytes: Uint8Array, at: number): number {
  return (bytes[at] << 24 | bytes[at + 1] << 16 | bytes[at + 2] << 8 | bytes[at + 3]) >>> 0;
}
