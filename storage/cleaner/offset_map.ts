/**
 * Maps each key in a log's dirty section to its latest offset. The hash table stores only key
 * hashes, at 24 bytes per entry (`SkimpyOffsetMap` in Kafka).
 *
 * Memory is allocated as the map fills, up to its limit, and freed immediately on release. The
 * table is split into shards that grow independently, so a resize needs little extra memory.
 */
import type { KeyHash } from "./key_hash.ts";

/** The size of an entry: a 16-byte hash and an 8-byte offset. */
export const ENTRY_BYTES = 24;
const ENTRY_WORDS = 6;

/** Small maps use fewer shards, because many small shards fill unevenly. */
const SHARDS_MAX = 256;
const SLOTS_PER_SHARD_MIN = 8192;
/** The initial size of a shard. */
const SHARD_SLOTS_MIN = 64;
/** A shard grows above this load factor, until it reaches its maximum size. */
const SHARD_LOAD_MAX = 0.7;

const TWO_32 = 4294967296;

/**
 * An entry is the hash (four int32) and offset + 1 (two int32). Zero in the latter marks a free
 * slot.
 */
class Shard {
  private words: Int32Array<ArrayBuffer>;
  private slots: number;
  count = 0;

  constructor(private readonly slotsMax: number) {
    this.slots = Math.min(SHARD_SLOTS_MIN, slotsMax);
    this.words = new Int32Array(this.slots * ENTRY_WORDS);
  }

  /** Returns the index of the key's entry, or of the free slot to insert it in. */
  find(key: KeyHash): number {
    const { words } = this;
    let at = ((key.h0 >>> 0) % this.slots) * ENTRY_WORDS;
    for (;;) {
      if (words[at + 4] === 0 && words[at + 5] === 0) return at;
      const isKey = words[at] === key.h0 && words[at + 1] === key.h1 &&
        words[at + 2] === key.h2 && words[at + 3] === key.h3;
      if (isKey) return at;
      at += ENTRY_WORDS;
      if (at === words.length) at = 0;
    }
  }

  /** Returns -1 for a free slot. */
  offsetAt(at: number): number {
    return this.words[at + 4] * TWO_32 + (this.words[at + 5] >>> 0) - 1;
  }

  /**
   * Grows the shard if needed, and returns whether one more key fits. One slot always stays free.
   */
  ensureCapacity(): boolean {
    if (this.count + 1 > this.slots * SHARD_LOAD_MAX && this.slots < this.slotsMax) this.grow();
    return this.count + 1 < this.slots;
  }

  set(at: number, key: KeyHash, offset: number): void {
    const { words } = this;
    if (words[at + 4] === 0 && words[at + 5] === 0) this.count++;
    words[at] = key.h0;
    words[at + 1] = key.h1;
    words[at + 2] = key.h2;
    words[at + 3] = key.h3;
    words[at + 4] = Math.floor((offset + 1) / TWO_32);
    words[at + 5] = offset + 1;
  }

  private grow(): void {
    const old = this.words;
    this.slots = Math.min(this.slots * 2, this.slotsMax);
    const words = new Int32Array(this.slots * ENTRY_WORDS);
    for (let from = 0; from < old.length; from += ENTRY_WORDS) {
      if (old[from + 4] === 0 && old[from + 5] === 0) continue;
      let at = ((old[from] >>> 0) % this.slots) * ENTRY_WORDS;
      while (words[at + 4] !== 0 || words[at + 5] !== 0) {
        at += ENTRY_WORDS;
        if (at === words.length) at = 0;
      }
      for (let i = 0; i < ENTRY_WORDS; i++) words[at + i] = old[from + i];
    }
    this.words = words;
    free(old);
  }

  release(): void {
    free(this.words);
  }
}

/** Frees the memory without waiting for the garbage collector. */
function free(words: Int32Array<ArrayBuffer>): void {
  words.buffer.transfer(0);
}

export class OffsetMap {
  /** The total number of slots within the memory limit. */
  readonly slots: number;
  private readonly entriesMax: number;
  private readonly shards: Shard[];
  private count = 0;
  /** All keys up to this offset are in the map; -1 if it is empty. */
  latestOffset = -1;

  /** `loadFactor` is the maximum fraction of slots to fill, from 0 to 1. */
  constructor(bytesMax: number, loadFactor: number, private readonly keyHash: KeyHash) {
    this.slots = Math.floor(bytesMax / ENTRY_BYTES);
    // At least one, or cleaning would never make progress.
    this.entriesMax = Math.max(1, Math.floor(this.slots * loadFactor));
    const idealCount = Math.floor(this.slots / SLOTS_PER_SHARD_MIN);
    const count = Math.min(Math.max(1, idealCount), SHARDS_MAX);
    // One spare slot, because probing only stops at a free slot.
    const slotsMax = Math.ceil(Math.max(1, this.slots) / count) + 1;
    this.shards = Array.from({ length: count }, () => new Shard(slotsMax));
  }

  get size(): number {
    return this.count;
  }

  /** The fraction of slots in use. */
  get utilization(): number {
    return this.count / this.slots;
  }

  private shardOf({ h3 }: KeyHash): Shard {
    return this.shards[(h3 >>> 0) % this.shards.length];
  }

  /**
   * Stores the offset for the key at `bytes[start, start + length)`. Returns false if the map is
   * full.
   */
  put(bytes: Uint8Array, start: number, length: number, offset: number): boolean {
    if (this.count >= this.entriesMax) return false;
    const { keyHash } = this;
    keyHash.hash(bytes, start, length);
    const shard = this.shardOf(keyHash);
    if (!shard.ensureCapacity()) return false;
    const before = shard.count;
    shard.set(shard.find(keyHash), keyHash, offset);
    this.count += shard.count - before;
    this.latestOffset = offset;
    return true;
  }

  /** Returns the key's latest offset, or -1. */
  get(bytes: Uint8Array, start: number, length: number): number {
    const { keyHash } = this;
    keyHash.hash(bytes, start, length);
    const shard = this.shardOf(keyHash);
    return shard.offsetAt(shard.find(keyHash));
  }

  /** Frees the memory. The map must not be used afterward. */
  release(): void {
    for (const shard of this.shards) shard.release();
  }
}
