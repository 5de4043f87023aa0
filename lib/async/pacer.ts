/**
 * Work that may take long is done in steps, so that everything else has its turn in between. It is
 * written as a generator, which yields wherever it may be interrupted; what is done within one step
 * never leaves its turn of the event loop.
 */
import type { Clock } from "./clock.ts";

/** Work that yields wherever other work may come in between. */
export type Steps<R> = Generator<void, R, void>;

/** How long all work in steps may hold the event loop in one turn, in milliseconds. */
export const STEP_MS_MAX = 5;

/**
 * The most yields between two clock reads. A read takes a third of a microsecond, but a step overruns by this many
 * items if slow ones, such as logs to open, follow fast ones.
 */
const YIELDS_MAX = 8;

/** So many come before it is looked at for the first time: requests about one thing are done by then. */
const UNTIMED_YIELDS = 2;

/** Does a step of somebody's, and may take the time. */
export type Measure = (step: () => void) => void;

const unmeasured: Measure = (step) => step();

/** Goes on with some work until a time. Returns whether it is done. */
type Resume = (untilMs: number) => boolean;

export class Pacer {
  /** Who comes next is first. There is one for each request and shard that has long work, at most. */
  private readonly waiting: Resume[] = [];

  constructor(
    private readonly clock: Clock,
    /** Runs something once everything else that is there to be done has had its turn. */
    private readonly pause: (run: () => void) => void,
  ) {}

  /**
   * Does the work: at once where one step is enough, else the rest in later turns, by a promise.
   * `measure` is given the steps after the first one.
   */
  run<R>(steps: Steps<R>, measure: Measure = unmeasured): R | Promise<R> {
    for (let yields = 0; yields < UNTIMED_YIELDS; yields++) {
      const first = steps.next();
      if (first.done === true) return first.value;
    }
    const then = this.advance(steps, this.clock.monotonic() + STEP_MS_MAX);
    return then.done === true ? then.value : this.runLater(steps, measure);
  }

  /**
   * Does all of the work in later turns: for what many begin at the same moment, whose first steps would
   * together hold the event loop.
   */
  runLater<R>(steps: Steps<R>, measure: Measure = unmeasured): Promise<R> {
    return new Promise((resolve, reject) => {
      this.enqueue((untilMs) => {
        let isDone = true;
        measure(() => {
          try {
            const next = this.advance(steps, untilMs);
            if (next.done === true) resolve(next.value);
            else isDone = false;
          } catch (error) {
            reject(error);
          }
        });
        return isDone;
      });
    });
  }

  /** Fulfils in a later turn, after everything else that is there to be done. */
  rest(): Promise<void> {
    return new Promise((resolve) => {
      this.enqueue(() => {
        resolve();
        return true;
      });
    });
  }

  private enqueue(resume: Resume): void {
    this.waiting.push(resume);
    if (this.waiting.length === 1) this.pause(() => this.takeTurn());
  }

  private advance<R>(steps: Steps<R>, untilMs: number): IteratorResult<void, R> {
    for (let yields = 1;; yields = Math.min(yields * 2, YIELDS_MAX)) {
      for (let i = 0; i < yields; i++) {
        const next = steps.next();
        if (next.done === true) return next;
      }
      if (this.clock.monotonic() >= untilMs) return { done: false, value: undefined };
    }
  }

  private takeTurn(): void {
    const untilMs = this.clock.monotonic() + STEP_MS_MAX;
    do {
      const resume = this.waiting[0];
      const isDone = resume(untilMs);
      this.waiting.shift();
      if (!isDone) this.waiting.push(resume);
    } while (this.waiting.length > 0 && this.clock.monotonic() < untilMs);
    if (this.waiting.length > 0) this.pause(() => this.takeTurn());
  }
}

/** Whether a result is still to be computed in steps. The result itself must not be iterable. */
export function isSteps<R extends object>(result: R | Steps<R>): result is Steps<R> {
  return Symbol.iterator in result;
}

/** Does all the work now, whatever waits. */
export function atOnce<R>(steps: Steps<R>): R {
  for (;;) {
    const next = steps.next();
    if (next.done === true) return next.value;
  }
}

/** What `each` makes of the items, in steps. */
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

/** How many items are sorted in one go: a few milliseconds' work. */
const SORTED_AT_ONCE = 4096;

/** The texts in the order of their UTF-16 units, as `sort` has it, in steps. */
export function* sortInSteps(texts: Iterable<string>): Steps<string[]> {
  const all = [...texts];
  let sorted: string[][] = [];
  for (let from = 0; from < all.length; from += SORTED_AT_ONCE) {
    sorted.push(all.slice(from, from + SORTED_AT_ONCE).sort());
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
    if (merged.length % SORTED_AT_ONCE === 0) yield;
  }
  return merged;
}
