/**
 * Jobs in a worker, off the event loop: `JobsInWorker` is the side that asks, `serveJobs` what the
 * worker's module calls. The worker is started by the first job and kept from then on: starting it
 * holds the event loop for some milliseconds.
 */
import {
  failureOf,
  JobAbortedError,
  JobFailedError,
  type JobRunner,
  type RunningJob,
  type Work,
} from "./jobs.ts";

/** To the worker. */
interface JobRequest<Job> {
  readonly job: Job;
  /** One int32; not 0 once the job shall end. */
  readonly abort: SharedArrayBuffer;
}

/** From the worker, in this order: any number of `event`, then one of the others. */
type JobMessage<Event, Result> =
  | { readonly kind: "event"; readonly event: Event }
  | { readonly kind: "done"; readonly result: Result }
  | { readonly kind: "aborted" }
  | { readonly kind: "failed"; readonly message: string; readonly code: string };

interface UnderWay<Event, Result> {
  readonly onEvent: (event: Event) => void;
  readonly resolve: (result: Result) => void;
  readonly reject: (error: Error) => void;
}

export class JobsInWorker<Job, Event, Result> implements JobRunner<Job, Event, Result> {
  private worker: Worker | null = null;
  private underWay: UnderWay<Event, Result> | null = null;

  /**
   * `module` calls `serveJobs`; `name` is what the worker is called in messages. `given` are parts of a job that
   * the worker takes over, so that they are not copied.
   */
  constructor(
    private readonly module: URL,
    private readonly name: string,
    private readonly given: (job: Job) => Transferable[] = () => [],
  ) {}

  run(job: Job, onEvent: (event: Event) => void): RunningJob<Result> {
    if (this.underWay !== null) throw new Error(`${this.name} is at work already`);
    const { promise, resolve, reject } = Promise.withResolvers<Result>();
    this.underWay = { onEvent, resolve, reject };
    const abort = new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT);
    const request: JobRequest<Job> = { job, abort };
    this.worker ??= this.start();
    this.worker.postMessage(request, this.given(job));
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
    worker.onmessage = ({ data }: MessageEvent<JobMessage<Event, Result>>) => this.hear(data);
    worker.onerror = (event) => {
      event.preventDefault(); // It would end the broker.
      this.take()?.reject(new JobFailedError(`The worker ${this.name}: ${event.message}`, ""));
      this.close();
    };
    return worker;
  }

  private take(): UnderWay<Event, Result> | null {
    const { underWay } = this;
    this.underWay = null;
    return underWay;
  }

  private hear(message: JobMessage<Event, Result>): void {
    switch (message.kind) {
      case "event":
        return this.underWay?.onEvent(message.event);
      case "done":
        return this.take()?.resolve(message.result);
      case "aborted":
        return this.take()?.reject(new JobAbortedError("as was asked for"));
      case "failed":
        return this.take()?.reject(new JobFailedError(message.message, message.code));
    }
  }

  /** What is under way is given up. */
  close(): void {
    this.worker?.terminate();
    this.worker = null;
    this.take()?.reject(new JobAbortedError("the worker has ended"));
  }
}

/** The global scope of a worker. */
interface WorkerScope<Job, Event, Result> {
  onmessage: ((event: MessageEvent<JobRequest<Job>>) => void) | null;
  postMessage(message: JobMessage<Event, Result>): void;
}

/** Has this worker do the jobs that come, one after the other. */
export function serveJobs<Job, Event, Result>(
  work: Work<Job, Event, Result> | Work<Job, Event, Promise<Result>>,
): void {
  const scope = globalThis as unknown as WorkerScope<Job, Event, Result>;
  scope.onmessage = async ({ data: { job, abort } }) => {
    const flag = new Int32Array(abort);
    try {
      const result = await work(job, {
        tell: (event) => scope.postMessage({ kind: "event", event }),
        isAborted: () => Atomics.load(flag, 0) !== 0,
        pause: (ms) => void Atomics.wait(flag, 0, 0, ms),
      });
      scope.postMessage({ kind: "done", result });
    } catch (error) {
      if (error instanceof JobAbortedError) return scope.postMessage({ kind: "aborted" });
      const { message, code } = failureOf(error);
      scope.postMessage({ kind: "failed", message, code });
    }
  };
}
