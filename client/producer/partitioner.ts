/** Chooses the partition for a keyed record, as Kafka's Java producer does. */
import { writeAscii } from "../../lib/ascii.ts";
import type { RecordInput } from "../../protocol/records/builder.ts";
import { EncodedRecord } from "../../protocol/records/encoded_record.ts";

const scratch = new Uint8Array(1024);

/** The 32-bit murmur2 hash with the seed that Kafka uses. */
export function murmur2(bytes: Uint8Array, start = 0, end = bytes.length): number {
  const m = 0x5bd1e995;
  const length = end - start;
  let hash = 0x9747b28c ^ length;
  const alignedEnd = start + (length & ~3);
  for (let i = start; i < alignedEnd; i += 4) {
    let k = Math.imul(bytes[i] | bytes[i + 1] << 8 | bytes[i + 2] << 16 | bytes[i + 3] << 24, m);
    k ^= k >>> 24;
    hash = Math.imul(hash, m) ^ Math.imul(k, m);
  }
  switch (end - alignedEnd) {
    case 3:
      hash ^= bytes[alignedEnd + 2] << 16;
      // falls through
    case 2:
      hash ^= bytes[alignedEnd + 1] << 8;
      // falls through
    case 1:
      hash = Math.imul(hash ^ bytes[alignedEnd], m);
  }
  hash = Math.imul(hash ^ (hash >>> 13), m);
  return hash ^ (hash >>> 15);
}

/** Returns null if the record has no key. */
export function hashKey(record: RecordInput): number | null {
  if (record instanceof EncodedRecord) return record.hashKey(murmur2);
  const { key, asciiKey } = record;
  if (asciiKey === undefined) return key == null ? null : murmur2(key);
  const bytes = asciiKey.length <= scratch.length ? scratch : new Uint8Array(asciiKey.length);
  writeAscii(asciiKey, bytes, 0);
  return murmur2(bytes, 0, asciiKey.length);
}

export function partitionForKey(key: Uint8Array, partitions: number): number {
  return partitionForHash(murmur2(key), partitions);
}

export function partitionForHash(hash: number, partitions: number): number {
  return (hash & 0x7fffffff) % partitions;
}
