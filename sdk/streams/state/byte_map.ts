/** A hash table of byte keys and values with sorted indexes. Unlike `Map`, it is not limited to 2^24 entries. */
import { hashOf } from "../../runtime/bytes.ts";
import type { KeyValueEntry, StoredValue } from "../model/stores.ts";
import { Arena } from "./arena.ts";
import type { Entries, KeyRange } from "./backend.ts";
import { BY_BYTES, type Order } from "./key_layout.ts";
import { SortedIndex } from "./sorted_index.ts";

const CAPACITY_MIN = 16;
/** The estimated memory of an entry in the hash table and the indexes. */
const INDEX_BYTES_PER_ENTRY = 48;
/** Hashes are not negative, so this marks an ID that is free. */
const NO_HASH = -1;
export const NO_ID = -1;

export class ByteMap implements Entries {
  readonly #arena = new Arena();
  #indexes: SortedIndex[] = [];
  /** The first ID of each bucket's chain. */
  #buckets = new Int32Array(CAPACITY_MIN).fill(NO_ID);
  /** By ID: the next ID in the bucket's chain, or in the chain of free IDs. */
  #next = new Int32Array(CAPACITY_MIN);
  #hashes = new Int32Array(CAPACITY_MIN);
  #firstFreeId = NO_ID;
  #idCount = 0;
  #size = 0;

  /** The index of any other order is built on first use, which blocks for too long unless the map is small. */
  constructor(private readonly orders: readonly Order[] = []) {
    this.#resetIndexes();
  }

  get size(): number {
    return this.#size;
  }

  get estimatedBytes(): number {
    return this.#arena.liveBytes + this.#size * INDEX_BYTES_PER_ENTRY;
  }

  /** Returns `NO_ID` if the key is absent. An entry keeps its ID until it is deleted. */
  idOf(key: Uint8Array): number {
    return this.#size === 0 ? NO_ID : this.#find(key, hashOf(key, key.length));
  }

  keyOf(id: number): Uint8Array {
    return this.#arena.key(id);
  }

  has(key: Uint8Array): boolean {
    return this.idOf(key) !== NO_ID;
  }

  get(key: Uint8Array): StoredValue | undefined {
    const id = this.idOf(key);
    return id === NO_ID ? undefined : this.#arena.value(id);
  }

  first(range: KeyRange): KeyValueEntry | undefined {
    if (this.#size === 0) return undefined;
    const id = this.#indexOf(range.order).first(range);
    return id === undefined ? undefined : this.#arena.entry(id);
  }

  /** In no particular order. */
  *entries(): Generator<KeyValueEntry> {
    for (let id = 0; id < this.#idCount; id++) {
      if (this.#hashes[id] !== NO_HASH) yield this.#arena.entry(id);
    }
  }

  set(key: Uint8Array, value: Uint8Array, timestamp: number): void {
    const hash = hashOf(key, key.length);
    const existing = this.#find(key, hash);
    if (existing !== NO_ID) return this.#arena.replace(existing, key, value, timestamp);
    const id = this.#takeId();
    this.#arena.add(id, key, value, timestamp);
    this.#hashes[id] = hash;
    this.#link(id);
    this.#size++;
    for (const index of this.#indexes) index.add(id, key);
  }

  delete(key: Uint8Array): void {
    const id = this.idOf(key);
    if (id === NO_ID) return;
    for (const index of this.#indexes) index.delete(id, key);
    this.#arena.delete(id);
    this.#unlink(id);
    this.#hashes[id] = NO_HASH;
    this.#next[id] = this.#firstFreeId;
    this.#firstFreeId = id;
    this.#size--;
  }

  /** Retains most of the capacity that was used, because a write buffer fills up again after each commit. */
  clear(): void {
    const capacity = this.#buckets.length;
    const isOversized = capacity > CAPACITY_MIN && this.#idCount < capacity / 8;
    this.#firstFreeId = NO_ID;
    this.#idCount = this.#size = 0;
    if (isOversized) this.#resize(capacity / 2);
    else this.#buckets.fill(NO_ID);
    this.#arena.clear(this.#buckets.length);
    this.#resetIndexes();
  }

  #resetIndexes(): void {
    this.#indexes = this.orders.map((order) => new SortedIndex(this.#arena, order));
  }

  #indexOf(order: Order): SortedIndex {
    for (const index of this.#indexes) if (index.order === order) return index;
    const index = new SortedIndex(this.#arena, order);
    for (let id = 0; id < this.#idCount; id++) {
      if (this.#hashes[id] !== NO_HASH) index.add(id, this.#arena.key(id));
    }
    this.#indexes.push(index);
    return index;
  }

  #find(key: Uint8Array, hash: number): number {
    let id = this.#buckets[hash & (this.#buckets.length - 1)];
    while (id !== NO_ID) {
      if (this.#hashes[id] === hash && this.#arena.compare(BY_BYTES, id, key) === 0) break;
      id = this.#next[id];
    }
    return id;
  }

  #takeId(): number {
    const id = this.#firstFreeId;
    if (id !== NO_ID) {
      this.#firstFreeId = this.#next[id];
      return id;
    }
    if (this.#idCount === this.#buckets.length) this.#resize(2 * this.#idCount);
    return this.#idCount++;
  }

  /** There must be no free IDs. */
  #resize(capacity: number): void {
    const hashes = new Int32Array(capacity);
    hashes.set(this.#hashes.subarray(0, this.#idCount));
    this.#hashes = hashes;
    this.#next = new Int32Array(capacity);
    this.#buckets = new Int32Array(capacity).fill(NO_ID);
    for (let id = 0; id < this.#idCount; id++) this.#link(id);
  }

  #link(id: number): void {
    const bucket = this.#hashes[id] & (this.#buckets.length - 1);
    this.#next[id] = this.#buckets[bucket];
    this.#buckets[bucket] = id;
  }

  #unlink(id: number): void {
    const bucket = this.#hashes[id] & (this.#buckets.length - 1);
    let previous = this.#buckets[bucket];
    if (previous === id) this.#buckets[bucket] = this.#next[id];
    else {
      while (this.#next[previous] !== id) previous = this.#next[previous];
      this.#next[previous] = this.#next[id];
    }
  }
}
