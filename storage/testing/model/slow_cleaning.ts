/**
 * Runs compaction immediately but delays its result. As with a worker, the log can change before
 * the cleaned segments are swapped in.
 */
import type {
  Cleaning,
  CleaningJob,
  CleaningResult,
  CleaningRunner,
} from "../../cleaner/cleaning.ts";

export class SlowCleaning implements CleaningRunner {
  /** Whether the results of new compactions are delayed until `end`. */
  isSlow = false;
  private release: () => void = () => {};

  constructor(private readonly runner: CleaningRunner) {}

  run(job: CleaningJob, onCleaned: (replaced: readonly number[]) => void): Cleaning {
    if (!this.isSlow) return this.runner.run(job, onCleaned);
    const pendingSwaps: (readonly number[])[] = [];
    const cleaning = this.runner.run(job, (replaced) => void pendingSwaps.push(replaced));
    const { promise: released, resolve } = Promise.withResolvers<void>();
    this.release = resolve;
    const deliver = async (): Promise<CleaningResult> => {
      const result = await cleaning.done.finally(() => released);
      for (const replaced of pendingSwaps) onCleaned(replaced);
      return result;
    };
    return { done: deliver(), abort: resolve };
  }

  /** Delivers the delayed result. */
  end(): void {
    this.release();
  }

  close(): void {
    this.end();
    this.runner.close();
  }
}
