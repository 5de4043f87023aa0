/**
 * Runs long work incrementally, so that it does not block the event loop. The work is a generator
 * that yields wherever it can be interrupted. Work that fits in one step completes synchronously.
 */
import type { Clock } from "./clock.ts";
import type { Steps } from "./steps.ts";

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

export class Scheduler {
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
