/**
 * Runs compaction immediately but delays its result. As with a worker, the log can change before
 * the cleaned segments are swapped in.
 */
import type {
  CleanedGroup,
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

  run(job: CleaningJob, onCleaned: (group: CleanedGroup) => void): Cleaning {
    if (!this.isSlow) return this.runner.run(job, onCleaned);
    const pendingSwaps: CleanedGroup[] = [];
    const cleaning = this.runner.run(job, (group) => void pendingSwaps.push(group));
    const { promise: released, resolve } = Promise.withResolvers<void>();
    this.release = resolve;
    const deliver = async (): Promise<CleaningResult> => {
      const result = await cleaning.done.finally(() => released);
      for (const group of pendingSwaps) onCleaned(group);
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
