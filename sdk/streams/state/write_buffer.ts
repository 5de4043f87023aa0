/** The uncommitted writes to one store. It reads as `puts` plus the committed entries that are not in `deletes`. */
import { NO_BYTES } from "../../runtime/bytes.ts";
import type { Change, KeyValueEntry, StoredValue } from "../model/stores.ts";
import { type Entries, type KeyRange, rangeAfter } from "./backend.ts";
import { ByteMap, NO_ID } from "./byte_map.ts";
import { compareKeys, type Order } from "./key_layout.ts";

export class WriteBuffer implements Pick<Entries, "get" | "first"> {
  readonly #puts = new ByteMap();
  /** Contains only committed keys. It only grows: a key that is put again stays here too. */
  readonly #deletes = new ByteMap();
  /**
   * Links the ID of a deleted entry to a later one, if all committed entries between them are deleted too. Without
   * these links, repeatedly reading and deleting the first entry of a range would take quadratic time.
   */
  readonly #skips = new Map<Order, number[]>();

  constructor(readonly committed: Entries) {}

  get isEmpty(): boolean {
    return this.#puts.size === 0 && this.#deletes.size === 0;
  }

  get estimatedBytes(): number {
    return this.#puts.estimatedBytes + this.#deletes.estimatedBytes;
  }

  get(key: Uint8Array): StoredValue | undefined {
    return this.#puts.get(key) ?? (this.#deletes.has(key) ? undefined : this.committed.get(key));
  }

  first(range: KeyRange): KeyValueEntry | undefined {
    const buffered = this.#puts.first(range);
    const committed = this.#firstCommitted(range);
    if (buffered === undefined || committed === undefined) return buffered ?? committed;
    return compareKeys(range.order, buffered.key, committed.key) <= 0 ? buffered : committed;
  }

  put(key: Uint8Array, value: Uint8Array | null, timestamp: number): void {
    if (value !== null) return this.#puts.set(key, value, timestamp);
    this.#puts.delete(key);
    if (this.committed.has(key)) this.#deletes.set(key, NO_BYTES, timestamp);
  }

  /** Each deletion gets the timestamp of its entry. */
  deleteRange(range: KeyRange): void {
    for (let entry; (entry = this.#puts.first(range)) !== undefined;) {
      this.put(entry.key, null, entry.timestamp);
    }
    for (let entry; (entry = this.#firstCommitted(range)) !== undefined;) {
      this.#deletes.set(entry.key, NO_BYTES, entry.timestamp);
      range = rangeAfter(range, entry.key);
    }
  }

  *changes(): Generator<Change> {
    for (const { key, timestamp } of this.#deletes.entries()) {
      if (!this.#puts.has(key)) yield { key, value: null, timestamp };
    }
    yield* this.#puts.entries();
  }

  clear(): void {
    this.#puts.clear();
    this.#deletes.clear();
    this.#skips.clear();
  }

  #firstCommitted(range: KeyRange): KeyValueEntry | undefined {
    let entry = this.committed.first(range);
    let previous = NO_ID;
    while (entry !== undefined) {
      const id = this.#deletes.idOf(entry.key);
      if (id === NO_ID) break;
      const skips = this.#skipsOf(range.order);
      if (previous !== NO_ID) skips[previous] = id;
      previous = lastLinked(skips, id);
      entry = this.committed.first(rangeAfter(range, this.#deletes.keyOf(previous)));
    }
    return entry;
  }

  /** An ID without a link maps to itself. */
  #skipsOf(order: Order): number[] {
    let skips = this.#skips.get(order);
    if (skips === undefined) this.#skips.set(order, skips = []);
    while (skips.length < this.#deletes.size) skips.push(skips.length);
    return skips;
  }
}

/** Follows the links and halves their path, like union-find. */
function lastLinked(skips: number[], id: number): number {
  while (skips[id] !== id) {
    skips[id] = skips[skips[id]];
    id = skips[id];
  }
  return id;
}
