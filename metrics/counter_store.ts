/**
 * All of a node's counters in one array. Callers keep the index of their slots and update them
 * directly, so there are no lookups by name and no allocations.
 */

const CAPACITY_MIN = 1024;

export class CounterStore {
  /** Replaced when it grows, so callers must not cache it. */
  values = new Float64Array(CAPACITY_MIN);
  private end = 0;
  /** The start indexes of released ranges, by length. */
  private readonly free = new Map<number, number[]>();

  /** Allocates `count` consecutive zeroed slots, and returns the index of the first. */
  allocate(count: number): number {
    const reused = this.free.get(count)?.pop();
    if (reused !== undefined) return reused;
    const at = this.end;
    this.end += count;
    if (this.end > this.values.length) {
      const grown = new Float64Array(Math.max(this.values.length * 2, this.end));
      grown.set(this.values);
      this.values = grown;
    }
    return at;
  }

  /** Releases a range returned by `allocate`. The caller must no longer use it. */
  release(at: number, count: number): void {
    this.values.fill(0, at, at + count);
    const free = this.free.get(count);
    if (free === undefined) this.free.set(count, [at]);
    else free.push(at);
  }
}
