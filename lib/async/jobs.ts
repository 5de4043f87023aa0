/**
 * Long work that does not belong on the event loop: a job goes to a runner as plain values, events and
 * a result come back as such. A runner is a worker (`worker_jobs.ts`) or, in tests and for what is
 * small, the thread that asks.
 */
import { errorCodeOf } from "../fs/files.ts";

/** The job ended early because it was asked to. */
export class JobAbortedError extends Error {
  override name = "JobAbortedError";
}

/** The job failed: on the disk where there is a code (`ENOSPC`), else on what it worked on. */
export class JobFailedError extends Error {
  override name = "JobFailedError";
  constructor(message: string, readonly code: string) {
    super(message);
  }
}

/** What a job threw, as those that asked for it are told. */
export function failureOf(error: unknown): JobFailedError {
  const message = error instanceof Error ? error.message : String(error);
  return new JobFailedError(message, errorCodeOf(error));
}

/** A job that is under way. */
export interface RunningJob<Result> {
  /** Rejects with `JobAbortedError` or `JobFailedError`. */
  readonly done: Promise<Result>;
  /** Asks it to end soon. */
  abort(): void;
}

/** Does jobs, one at a time. */
export interface JobRunner<Job, Event, Result> {
  /** Begins a job. `onEvent` is told in order what it has to say before it is done. */
  run(job: Job, onEvent: (event: Event) => void): RunningJob<Result>;
  /** Gives up threads and memory; nothing may be under way. */
  close(): void;
}

/** What work knows of whoever asked for it. */
export interface JobContext<Event> {
  tell(event: Event): void;
  isAborted(): boolean;
  /** Waits for so many milliseconds, or until the job is aborted. */
  pause(ms: number): void;
}

/** Does one job; it blocks. Throws `JobAbortedError` where nobody wants it any more. */
export type Work<Job, Event, Result> = (job: Job, context: JobContext<Event>) => Result;

/** Does jobs in the thread that asks for them. */
export class JobsInProcess<Job, Event, Result> implements JobRunner<Job, Event, Result> {
  constructor(
    private readonly work: Work<Job, Event, Result>,
    private readonly pause: (ms: number) => void,
    /** Whoever asked has the running job in hand before anything of it is heard. */
    private readonly defer: (run: () => void) => void = queueMicrotask,
  ) {}

  run(job: Job, onEvent: (event: Event) => void): RunningJob<Result> {
    let aborted = false;
    const { promise, resolve, reject } = Promise.withResolvers<Result>();
    const context = { tell: onEvent, isAborted: () => aborted, pause: this.pause };
    this.defer(() => {
      try {
        resolve(this.work(job, context));
      } catch (error) {
        reject(error instanceof JobAbortedError ? error : failureOf(error));
      }
    });
    return { done: promise, abort: () => void (aborted = true) };
  }

  close(): void {}
}
