/**
 * Runs jobs in a worker thread. `WorkerJobRunner` submits them, and the worker's module calls
 * `serveJobs`. The worker starts with the first job and is then reused, because starting it blocks
 * the event loop for a few milliseconds.
 */
import { type ErrorCodec, serveParent, WorkerThread } from "./calls.ts";
import {
  JobAbortedError,
  JobFailedError,
  type JobRunner,
  type RunningJob,
  toJobFailure,
  type Work,
} from "./jobs.ts";

interface JobCalls<Job, Result> {
  /** `abort` is one shared int32, which becomes nonzero when the job is aborted. */
  run(job: Job, abort: Int32Array): Promise<Result>;
}

/** Null represents an aborted job. */
const JOB_ERRORS: ErrorCodec<[message: string, code: string] | null> = {
  encode(error) {
    const { message, code } = toJobFailure(error);
    return error instanceof JobAbortedError ? null : [message, code];
  },
  decode: (failure) =>
    failure === null ? new JobAbortedError("the job was aborted") : new JobFailedError(...failure),
};

export class WorkerJobRunner<Job, Event, Result> implements JobRunner<Job, Event, Result> {
  private worker: WorkerThread<JobCalls<Job, Result>> | null = null;
  private active: { readonly onEvent: (event: Event) => void } | null = null;

  /**
   * `module` must call `serveJobs`. `name` identifies the worker in errors. `transferablesOf`
   * returns the parts of a job that are transferred to the worker instead of copied.
   */
  constructor(
    private readonly module: URL,
    private readonly name: string,
    private readonly transferablesOf: (job: Job) => Transferable[] = () => [],
  ) {}

  run(job: Job, onEvent: (event: Event) => void): RunningJob<Result> {
    if (this.active !== null) throw new Error(`Worker ${this.name} is already running a job`);
    this.worker ??= new WorkerThread(this.module, {
      name: this.name,
      errors: JOB_ERRORS,
      methods: { emit: (event: Event) => this.active?.onEvent(event) },
      onCrash: (message) =>
        this.stop(new JobFailedError(`Worker ${this.name} failed: ${message}`, "")),
      transferablesOf: ([job]) => this.transferablesOf(job as Job),
    });
    const active = this.active = { onEvent };
    const flag = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
    return {
      done: this.worker.call("run", job, flag).finally(() => {
        if (this.active === active) this.active = null;
      }),
      abort() {
        Atomics.store(flag, 0, 1);
        Atomics.notify(flag, 0);
      },
    };
  }

  private stop(error: Error): void {
    this.worker?.fail(error);
    this.worker = this.active = null;
  }

  /** Terminates the worker and aborts the running job, if any. */
  close(): void {
    this.stop(new JobAbortedError("the worker was terminated"));
  }
}

/** Makes the current worker run incoming jobs, one at a time. */
export function serveJobs<Job, Event, Result>(
  work: Work<Job, Event, Result> | Work<Job, Event, Promise<Result>>,
): void {
  const run: JobCalls<Job, Result>["run"] = async (job, flag) =>
    await work(job, {
      emit: (event) => parent.notify("emit", event),
      isAborted: () => Atomics.load(flag, 0) !== 0,
      sleep: (ms) => void Atomics.wait(flag, 0, 0, ms),
    });
  const parent = serveParent<{ emit(event: Event): void }>({ run }, JOB_ERRORS);
}
