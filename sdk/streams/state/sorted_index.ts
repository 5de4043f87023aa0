/** The IDs of an arena's entries in one order: a B+ tree with two levels. */
import type { Arena } from "./arena.ts";
import type { KeyRange } from "./backend.ts";
import type { Order } from "./key_layout.ts";

const LEAF_IDS_MAX = 256;
const IDS_MIN = 16;

export class SortedIndex {
  /** No leaf is empty. */
  readonly #leaves: number[][] = [];
  /** The order's rank of each ID. */
  #ranks = new Float64Array(IDS_MIN);

  constructor(private readonly arena: Arena, readonly order: Order) {}

  /** The index must not contain the key yet. */
  add(id: number, key: Uint8Array): void {
    if (id >= this.#ranks.length) {
      const ranks = new Float64Array(2 * id);
      ranks.set(this.#ranks);
      this.#ranks = ranks;
    }
    const rank = this.#ranks[id] = this.order.rank(key);
    const leaves = this.#leaves;
    if (leaves.length === 0) {
      leaves.push([id]);
      return;
    }
    const index = this.#findLeaf(rank, key, 0);
    const leaf = leaves[index];
    const position = this.#findInLeaf(leaf, rank, key, 0);
    if (position === leaf.length) leaf.push(id);
    else leaf.splice(position, 0, id);
    if (leaf.length <= LEAF_IDS_MAX) return;
    leaves.splice(index, 1, leaf.slice(0, LEAF_IDS_MAX / 2), leaf.slice(LEAF_IDS_MAX / 2));
  }

  /** The index and the arena must contain the entry. */
  delete(id: number, key: Uint8Array): void {
    const leaves = this.#leaves;
    const index = this.#findLeaf(this.#ranks[id], key, 0);
    const leaf = leaves[index];
    leaf.splice(leaf.indexOf(id), 1);
    if (leaf.length === 0) leaves.splice(index, 1);
    else if (index > 0 && leaves[index - 1].length + leaf.length <= LEAF_IDS_MAX / 2) {
      leaves.splice(index - 1, 2, leaves[index - 1].concat(leaf));
    }
  }

  first({ from, includesFrom, to }: KeyRange): number | undefined {
    if (this.#leaves.length === 0) return undefined;
    const threshold = includesFrom ? 0 : 1;
    const rank = this.order.rank(from);
    const leaf = this.#leaves[this.#findLeaf(rank, from, threshold)];
    const position = this.#findInLeaf(leaf, rank, from, threshold);
    if (position === leaf.length) return undefined;
    const id = leaf[position];
    return to === null || this.#compare(id, this.order.rank(to), to) < 0 ? id : undefined;
  }

  /** Negative if the entry comes before `key`, which has this rank. */
  #compare(id: number, rank: number, key: Uint8Array): number {
    const own = this.#ranks[id];
    return own < rank ? -1 : own > rank ? 1 : this.arena.compare(this.order, id, key);
  }

  /** The first leaf with an entry whose comparison with `key` is at least `threshold`, or else the last leaf. */
  #findLeaf(rank: number, key: Uint8Array, threshold: number): number {
    let low = 0;
    let high = this.#leaves.length - 1;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const leaf = this.#leaves[middle];
      if (this.#compare(leaf[leaf.length - 1], rank, key) < threshold) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #findInLeaf(leaf: readonly number[], rank: number, key: Uint8Array, threshold: number): number {
    let low = 0;
    let high = leaf.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#compare(leaf[middle], rank, key) < threshold) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
