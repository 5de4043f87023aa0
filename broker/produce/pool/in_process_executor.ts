/** Runs batch jobs on the calling thread, so that tests and simulations control when they complete. */
import { type BatchExecutor, type BatchJob, type OnJobDone, runBatchJob } from "./batch_job.ts";

const JOBS_MAX = 4;

export class InProcessExecutor implements BatchExecutor {
  state: BatchExecutor["state"] = "ready";
  shouldRelieveLoop = false;
  readonly threadCount = 0;
  private readonly running = new Set<{ readonly onDone: OnJobDone }>();

  constructor(
    /** Schedules the completion of a job. */
    private readonly defer: (complete: () => void) => void = queueMicrotask,
    /** The duration that is reported for each job. */
    private readonly workMs = 0,
  ) {}

  get hasCapacity(): boolean {
    return this.running.size < JOBS_MAX;
  }

  warmUp(): void {
    if (this.state === "cold") this.state = "ready";
  }

  run(job: BatchJob, onDone: OnJobDone): void {
    const running = { onDone };
    const copy = { ...job, bytes: job.bytes.slice() };
    this.running.add(running);
    this.defer(() => {
      if (this.running.delete(running)) onDone(runBatchJob(copy), this.workMs);
    });
  }

  close(): void {
    this.state = "unavailable";
    for (const running of this.running) {
      this.running.delete(running);
      running.onDone(null, 0);
    }
  }
}
