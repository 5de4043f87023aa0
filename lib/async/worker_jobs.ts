/**
 * Runs jobs in a worker thread. `WorkerJobRunner` submits them, and the worker's module calls
 * `serveJobs`. The worker starts with the first job and is then reused, because starting it blocks
 * the event loop for a few milliseconds.
 */
import {
  JobAbortedError,
  JobFailedError,
  type JobRunner,
  type RunningJob,
  toJobFailure,
  type Work,
} from "./jobs.ts";

/** A message to the worker. */
interface JobRequest<Job> {
  readonly job: Job;
  /** One int32, which becomes nonzero when the job is aborted. */
  readonly abort: SharedArrayBuffer;
}

/** A message from the worker: any number of `event`, then exactly one of the other kinds. */
type JobMessage<Event, Result> =
  | { readonly kind: "event"; readonly event: Event }
  | { readonly kind: "done"; readonly result: Result }
  | { readonly kind: "aborted" }
  | { readonly kind: "failed"; readonly message: string; readonly code: string };

interface ActiveJob<Event, Result> {
  readonly onEvent: (event: Event) => void;
  readonly resolve: (result: Result) => void;
  readonly reject: (error: Error) => void;
}

export class WorkerJobRunner<Job, Event, Result> implements JobRunner<Job, Event, Result> {
  private worker: Worker | null = null;
  private active: ActiveJob<Event, Result> | null = null;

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
    const { promise, resolve, reject } = Promise.withResolvers<Result>();
    this.active = { onEvent, resolve, reject };
    const abort = new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT);
    const request: JobRequest<Job> = { job, abort };
    this.worker ??= this.start();
    this.worker.postMessage(request, this.transferablesOf(job));
    return {
      done: promise,
      abort() {
        const flag = new Int32Array(abort);
        Atomics.store(flag, 0, 1);
        Atomics.notify(flag, 0);
      },
    };
  }

  private start(): Worker {
    const worker = new Worker(this.module, { type: "module", name: this.name });
    worker.onmessage = ({ data }: MessageEvent<JobMessage<Event, Result>>) => this.onMessage(data);
    worker.onerror = (event) => {
      event.preventDefault(); // An unhandled worker error would terminate the process.
      this.takeActive()?.reject(
        new JobFailedError(`Worker ${this.name} failed: ${event.message}`, ""),
      );
      this.close();
    };
    return worker;
  }

  private takeActive(): ActiveJob<Event, Result> | null {
    const { active } = this;
    this.active = null;
    return active;
  }

  private onMessage(message: JobMessage<Event, Result>): void {
    switch (message.kind) {
      case "event":
        return this.active?.onEvent(message.event);
      case "done":
        return this.takeActive()?.resolve(message.result);
      case "aborted":
        return this.takeActive()?.reject(new JobAbortedError("the job was aborted"));
      case "failed":
        return this.takeActive()?.reject(new JobFailedError(message.message, message.code));
    }
  }

  /** Terminates the worker and aborts the running job, if any. */
  close(): void {
    this.worker?.terminate();
    this.worker = null;
    this.takeActive()?.reject(new JobAbortedError("the worker was terminated"));
  }
}

/** The global scope of a worker. */
interface WorkerScope<Job, Event, Result> {
  onmessage: ((event: MessageEvent<JobRequest<Job>>) => void) | null;
  postMessage(message: JobMessage<Event, Result>): void;
}

/** Makes the current worker run incoming jobs, one at a time. */
export function serveJobs<Job, Event, Result>(
  work: Work<Job, Event, Result> | Work<Job, Event, Promise<Result>>,
): void {
  const scope = globalThis as unknown as WorkerScope<Job, Event, Result>;
  scope.onmessage = async ({ data: { job, abort } }) => {
    const flag = new Int32Array(abort);
    try {
      const result = await work(job, {
        emit: (event) => scope.postMessage({ kind: "event", event }),
        isAborted: () => Atomics.load(flag, 0) !== 0,
        sleep: (ms) => void Atomics.wait(flag, 0, 0, ms),
      });
      scope.postMessage({ kind: "done", result });
    } catch (error) {
      if (error instanceof JobAbortedError) return scope.postMessage({ kind: "aborted" });
      const { message, code } = toJobFailure(error);
      scope.postMessage({ kind: "failed", message, code });
    }
  };
}
