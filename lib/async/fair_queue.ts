interface Entry<T> {
  readonly item: T;
  next: Entry<T> | null;
}

/** One FIFO queue per owner. The owners are served round-robin. */
export class FairQueue<T, Owner> {
  /** The owner that is served next comes first. No list is empty. */
  private readonly lists = new Map<Owner, { first: Entry<T>; last: Entry<T> }>();

  get isEmpty(): boolean {
    return this.lists.size === 0;
  }

  push(item: T, owner: Owner): void {
    const entry: Entry<T> = { item, next: null };
    const list = this.lists.get(owner);
    if (list === undefined) this.lists.set(owner, { first: entry, last: entry });
    else list.last = list.last.next = entry;
  }

  /** Removes the next item. An owner that is skipped keeps its position. */
  shift(isSkipped?: (owner: Owner) => boolean): T | undefined {
    for (const [owner, list] of this.lists) {
      if (isSkipped?.(owner)) continue;
      const { item, next } = list.first;
      this.lists.delete(owner);
      if (next !== null) {
        list.first = next;
        this.lists.set(owner, list);
      }
      return item;
    }
    return undefined;
  }
}
