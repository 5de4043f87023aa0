/** A binary heap. An item's order must not change while it is in the heap. */
export class MinHeap<T> {
  private readonly items: T[];

  /** `compare` is negative if its first argument comes first, as for `Array.sort`. */
  constructor(items: Iterable<T>, private readonly compare: (a: T, b: T) => number) {
    // A sorted array is a valid heap.
    this.items = [...items].sort(compare);
  }

  push(item: T): void {
    const { items, compare } = this;
    let at = items.length;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (compare(items[parent], item) <= 0) break;
      items[at] = items[parent];
      at = parent;
    }
    items[at] = item;
  }

  /** Returns the smallest item, or undefined if the heap is empty. */
  peek(): T | undefined {
    return this.items[0];
  }

  /** Removes and returns the smallest item, or undefined if the heap is empty. */
  pop(): T | undefined {
    const { items, compare } = this;
    if (items.length <= 1) return items.pop();
    const smallest = items[0];
    const last = items.pop()!;
    let at = 0;
    for (let child = 1; child < items.length; child = 2 * at + 1) {
      if (child + 1 < items.length && compare(items[child + 1], items[child]) < 0) child++;
      if (compare(last, items[child]) <= 0) break;
      items[at] = items[child];
      at = child;
    }
    items[at] = last;
    return smallest;
  }
}
