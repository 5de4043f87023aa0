/**
 * Runs long work incrementally, so that it does not block the event loop. The work is a generator
 * that yields wherever it can be interrupted. Work that fits in one step completes synchronously.
 */
import type { Clock } from "./clock.ts";

/** Work that yields wherever it can be interrupted. */
export type Steps<R> = Generator<void, R, void>;

/** How long all incremental work together may hold the event loop per iteration. */
export const STEP_MS_MAX = 5;

/**
 * The most yields between two clock reads. A read takes a third of a microsecond, but a step overruns by this many
 * items if slow ones, such as logs to open, follow fast ones.
 */
const YIELDS_MAX = 8;

/**
 * The number of yields before the first clock read. Requests for a single item finish within it.
 */
const UNTIMED_YIELDS = 2;

/** Runs one step and may measure its duration. */
export type Measure = (step: () => void) => void;

const unmeasured: Measure = (step) => step();

/** Resumes work until `untilMs`. Returns whether the work is done. */
type Resume = (untilMs: number) => boolean;

export class Pacer {
  /** A round-robin queue, with at most one entry per request or shard that has long work. */
  private readonly waiting: Resume[] = [];
  /** Until this time, `runShared` starts work immediately. */
  private sharedUntilMs = 0;
  /** Whether that time was set in the current event loop iteration. */
  private isSharedTimeSet = false;

  constructor(
    private readonly clock: Clock,
    /** Schedules a call after all other pending work. */
    private readonly defer: (run: () => void) => void,
  ) {}

  /**
   * Runs the work. Returns its result directly if one step is enough, and otherwise a promise.
   * `measure` wraps every step after the first.
   */
  run<R>(steps: Steps<R>, measure: Measure = unmeasured): R | Promise<R> {
    for (let yields = 0; yields < UNTIMED_YIELDS; yields++) {
      const first = steps.next();
      if (first.done === true) return first.value;
    }
    const result = this.advance(steps, this.clock.monotonic() + STEP_MS_MAX);
    return result.done === true ? result.value : this.runLater(steps, measure);
  }

  /**
   * Like `run`, for work that hundreds of connections may start in one event loop iteration. Their
   * first steps share one time limit, after which the rest start in later iterations.
   */
  runShared<R>(steps: Steps<R>, measure: Measure = unmeasured): R | Promise<R> {
    const nowMs = this.clock.monotonic();
    if (nowMs >= this.sharedUntilMs) {
      if (this.isSharedTimeSet) return this.runLater(steps, measure);
      this.sharedUntilMs = nowMs + STEP_MS_MAX;
      this.isSharedTimeSet = true;
      this.defer(() => this.isSharedTimeSet = false);
    }
    return this.run(steps, measure);
  }

  /**
   * Runs all of the work in later event loop iterations. Use this if many callers start at the same
   * moment, because their first steps together would block the event loop.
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

  /** Resolves in a later event loop iteration, after all other pending work. */
  yield(): Promise<void> {
    return new Promise((resolve) => {
      this.enqueue(() => {
        resolve();
        return true;
      });
    });
  }

  private enqueue(resume: Resume): void {
    this.waiting.push(resume);
    if (this.waiting.length === 1) this.defer(() => this.runSlice());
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

  private runSlice(): void {
    const untilMs = this.clock.monotonic() + STEP_MS_MAX;
    do {
      const resume = this.waiting[0];
      const isDone = resume(untilMs);
      this.waiting.shift();
      if (!isDone) this.waiting.push(resume);
    } while (this.waiting.length > 0 && this.clock.monotonic() < untilMs);
    if (this.waiting.length > 0) this.defer(() => this.runSlice());
  }
}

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
