/** The IDs of an arena's entries in one order: a B+ tree with two levels. */
import type { Arena } from "./arena.ts";
import type { Order } from "./key_layout.ts";

const LEAF_IDS_MAX = 256;

export class SortedIndex {
  /** No leaf is empty. */
  readonly #leaves: number[][] = [];

  constructor(private readonly arena: Arena, readonly order: Order) {}

  /** The index must not contain the key yet. */
  add(id: number, key: Uint8Array): void {
    const leaves = this.#leaves;
    if (leaves.length === 0) {
      leaves.push([id]);
      return;
    }
    const index = this.#findLeaf(key, 0);
    const leaf = leaves[index];
    const position = this.#findInLeaf(leaf, key, 0);
    leaf.push(id);
    for (let i = leaf.length - 1; i > position; i--) leaf[i] = leaf[i - 1];
    leaf[position] = id;
    if (leaf.length <= LEAF_IDS_MAX) return;
    leaves.splice(index, 1, leaf.slice(0, LEAF_IDS_MAX / 2), leaf.slice(LEAF_IDS_MAX / 2));
  }

  /** The index and the arena must contain the entry. */
  delete(id: number, key: Uint8Array): void {
    const leaves = this.#leaves;
    const index = this.#findLeaf(key, 0);
    const leaf = leaves[index];
    for (let i = leaf.indexOf(id) + 1; i < leaf.length; i++) leaf[i - 1] = leaf[i];
    leaf.pop();
    if (leaf.length === 0) leaves.splice(index, 1);
    else if (index > 0 && leaves[index - 1].length + leaf.length <= LEAF_IDS_MAX / 2) {
      leaves.splice(index - 1, 2, leaves[index - 1].concat(leaf));
    }
  }

  first(from: Uint8Array, includesFrom: boolean): number | undefined {
    if (this.#leaves.length === 0) return undefined;
    const threshold = includesFrom ? 0 : 1;
    const leaf = this.#leaves[this.#findLeaf(from, threshold)];
    const position = this.#findInLeaf(leaf, from, threshold);
    return position < leaf.length ? leaf[position] : undefined;
  }

  /** The first leaf with an entry whose comparison with `key` is at least `threshold`, or else the last leaf. */
  #findLeaf(key: Uint8Array, threshold: number): number {
    let low = 0;
    let high = this.#leaves.length - 1;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const leaf = this.#leaves[middle];
      if (this.arena.compare(this.order, leaf[leaf.length - 1], key) < threshold) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #findInLeaf(leaf: readonly number[], key: Uint8Array, threshold: number): number {
    let low = 0;
    let high = leaf.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.arena.compare(this.order, leaf[middle], key) < threshold) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
