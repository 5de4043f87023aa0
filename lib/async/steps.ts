/** Long work is written as a generator, so that `Scheduler` can run it incrementally. */

/** Work that yields wherever it can be interrupted. */
export type Steps<R> = Generator<void, R, void>;

/**
 * Whether a result still has to be computed incrementally. The result itself must not be iterable.
 */
export function isSteps<R extends object>(result: R | Steps<R>): result is Steps<R> {
  return Symbol.iterator in result;
}

/** Runs all steps synchronously, without yielding the event loop. */
export function runToCompletion<R>(steps: Steps<R>): R {
  for (;;) {
    const next = steps.next();
    if (next.done === true) return next.value;
  }
}

/** Maps the items, yielding between them. */
export function* mapInSteps<T, R>(items: Iterable<T>, each: (item: T) => R): Steps<R[]> {
  const results: R[] = [];
  for (const item of items) {
    results.push(each(item));
    yield;
  }
  return results;
}

/** Calls `each` for every item, yielding between them. */
export function* forEachInSteps<T>(items: Iterable<T>, each: (item: T) => unknown): Steps<void> {
  for (const item of items) {
    each(item);
    yield;
  }
}

/** Returns the items that pass the test, yielding between them. */
export function* filterInSteps<T>(items: Iterable<T>, test: (item: T) => boolean): Steps<T[]> {
  const passed: T[] = [];
  yield* forEachInSteps(items, (item) => test(item) && passed.push(item));
  return passed;
}

/** Builds a set, yielding between the items. */
export function* setInSteps<T>(items: Iterable<T>): Steps<Set<T>> {
  const set = new Set<T>();
  yield* forEachInSteps(items, (item) => set.add(item));
  return set;
}

/** Returns the keys that more than one item has, yielding between the items. */
export function* duplicatesInSteps<T, K>(items: Iterable<T>, keyOf: (item: T) => K): Steps<Set<K>> {
  const seen = new Set<K>();
  const duplicates = new Set<K>();
  yield* forEachInSteps(items, (item) => {
    const key = keyOf(item);
    (seen.has(key) ? duplicates : seen).add(key);
  });
  return duplicates;
}

/** The number of items sorted between yields, which takes a few milliseconds. */
const SORT_CHUNK_ITEMS = 4096;

/** Sorts strings incrementally by UTF-16 code units, like `Array.prototype.sort`. */
export function* sortInSteps(strings: Iterable<string>): Steps<string[]> {
  const all = [...strings];
  let sorted: string[][] = [];
  for (let from = 0; from < all.length; from += SORT_CHUNK_ITEMS) {
    sorted.push(all.slice(from, from + SORT_CHUNK_ITEMS).sort());
    yield;
  }
  while (sorted.length > 1) {
    const merged: string[][] = [];
    for (let i = 0; i < sorted.length; i += 2) {
      merged.push(
        i + 1 < sorted.length ? yield* mergeInSteps(sorted[i], sorted[i + 1]) : sorted[i],
      );
    }
    sorted = merged;
  }
  return sorted[0] ?? [];
}

function* mergeInSteps(a: readonly string[], b: readonly string[]): Steps<string[]> {
  const merged: string[] = [];
  for (let i = 0, j = 0; i < a.length || j < b.length;) {
    merged.push(j === b.length || (i < a.length && a[i] <= b[j]) ? a[i++] : b[j++]);
    if (merged.length % SORT_CHUNK_ITEMS === 0) yield;
  }
  return merged;
}
