/** Recognizes the partitioner that placed a set of keys, from the keys and their partitions. */
import { crc32 } from "node:zlib";
import { murmur2 } from "../../producer/partitioner.ts";

function fnv1a(key: Uint8Array): number {
  let hash = 0x811c9dc5 | 0;
  for (let i = 0; i < key.length; i++) hash = Math.imul(hash ^ key[i], 0x01000193);
  return hash;
}

/**
 * The defaults of Java, librdkafka and Sarama, the most common first. A key's partition is its hash
 * modulo the partition count.
 */
export const KEY_HASHES = {
  murmur2: (key: Uint8Array): number => murmur2(key) & 0x7fffffff,
  crc32: (key: Uint8Array): number => crc32(key),
  fnv1a: (key: Uint8Array): number => Math.abs(fnv1a(key)),
} as const;

export type Partitioner = keyof typeof KEY_HASHES;

export const PARTITIONERS = Object.keys(KEY_HASHES) as readonly Partitioner[];

/** A partitioner counts as proven if other placements would match it this rarely. */
const CHANCE_MAX = 1 / 4_096;

/** Enough to prove a partitioner even with two partitions. */
const KEYS_MAX = 64;

function greatestCommonDivisor(a: number, b: number): number {
  return b === 0 ? Math.abs(a) : greatestCommonDivisor(b, a % b);
}

/**
 * A partitioner has placed all keys among N partitions exactly if N exceeds every partition and
 * divides every `hash - partition`. One common divisor per partitioner therefore answers for all N.
 */
export class KeyPlacements {
  highestPartition = -1;
  private readonly divisors = new Map(PARTITIONERS.map((partitioner) => [partitioner, 0]));
  private readonly distinctKeys = new Set<number>();

  get isEmpty(): boolean {
    return this.distinctKeys.size === 0;
  }

  get isComplete(): boolean {
    return this.distinctKeys.size >= KEYS_MAX;
  }

  add(key: Uint8Array, partition: number): void {
    // librdkafka sends an empty key to a random partition.
    if (key.length === 0) return;
    if (!this.isComplete) this.distinctKeys.add(murmur2(key));
    this.highestPartition = Math.max(this.highestPartition, partition);
    for (const [partitioner, divisor] of this.divisors) {
      const multiple = KEY_HASHES[partitioner](key) - partition;
      this.divisors.set(partitioner, greatestCommonDivisor(multiple, divisor));
    }
  }

  /** The largest partition count with which the partitioner may have placed the keys. */
  partitionCountOf(partitioner: Partitioner): number {
    return this.divisors.get(partitioner)!;
  }

  /** Whether the partitioner would place the keys like this among `count` partitions. */
  matches(partitioner: Partitioner, count: number): boolean {
    return count > this.highestPartition && this.divisors.get(partitioner)! % count === 0;
  }

  /** Returns the first partitioner that matches, which may be by chance if there are few keys. */
  matching(count: number): Partitioner | undefined {
    return PARTITIONERS.find((partitioner) => this.matches(partitioner, count));
  }

  /** Returns the partitioner that matches for some partition count, unless chance can explain it. */
  proven(): Partitioner | undefined {
    return PARTITIONERS.find((partitioner) => {
      const count = this.partitionCountOf(partitioner);
      // The first key is no evidence, because some count matches any single key.
      const chance = count ** (1 - this.distinctKeys.size);
      return this.matches(partitioner, count) && chance <= CHANCE_MAX;
    });
  }
}
