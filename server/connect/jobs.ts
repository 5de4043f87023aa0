/** Runs each job of the REST API, such as a validation, in a short-lived worker process. */
import { awaitWithTimeout } from "../../lib/async/clock.ts";
import { schedulerOf } from "../../lib/async/scheduler.ts";
import { Semaphore } from "../../lib/async/semaphore.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { Caller } from "../../services/host.ts";
import type { NodeParts } from "./node_parts.ts";
import { WorkerProcess } from "./worker_process.ts";

const RUNNING_JOBS_MAX = 4;
/** Includes the jobs that wait for a slot. */
const JOBS_MAX = 128;
/** Includes the wait for a slot. It is below the 90 s after which Connect's clients expect a response. */
const JOB_MS_MAX = 80_000;

/** The properties of a result that may quote a resolved value. */
const MESSAGE_PROPERTIES = ["message", "errors", "warnings"];

export class Jobs {
  private readonly limit: Semaphore;
  private readonly workers = new Set<WorkerProcess>();
  private count = 0;
  private isClosed = false;

  constructor(private readonly node: NodeParts) {
    this.limit = new Semaphore(RUNNING_JOBS_MAX, schedulerOf(node.services.clock));
  }

  async run(caller: Caller, job: unknown): Promise<unknown> {
    if (this.count === JOBS_MAX) {
      const message = `More than ${JOBS_MAX} plugin requests are in progress. Retry later.`;
      throw new KafkaError("REQUEST_TIMED_OUT", message);
    }
    const deadlineMs = this.node.services.clock.monotonic() + JOB_MS_MAX;
    this.count++;
    try {
      return await this.limit.run(() => this.runInWorker(caller, job, deadlineMs));
    } finally {
      this.count--;
    }
  }

  private async runInWorker(caller: Caller, job: unknown, deadlineMs: number): Promise<unknown> {
    if (this.isClosed) throw new KafkaError("BROKER_NOT_AVAILABLE", "The node is shutting down");
    const { clock } = this.node.services;
    const worker = new WorkerProcess(this.node, { caller }, { job: "plugin request" });
    this.workers.add(worker);
    try {
      const pending = worker.start().then(async () => ({ result: await worker.runJob(job) }));
      const done = await awaitWithTimeout(clock, deadlineMs - clock.monotonic(), pending);
      if (done !== null) return worker.secrets.redactValue(done.result, MESSAGE_PROPERTIES);
    } catch (error) {
      throw new KafkaError("UNKNOWN_SERVER_ERROR", worker.secrets.redact((error as Error).message));
    } finally {
      worker.kill("its job has ended");
      await worker.exited;
      this.workers.delete(worker);
    }
    const message = `The plugin did not respond within ${JOB_MS_MAX / 1000} s.`;
    throw new KafkaError("REQUEST_TIMED_OUT", message);
  }

  /** Kills the running jobs. */
  async close(): Promise<void> {
    this.isClosed = true;
    for (const worker of this.workers) worker.kill("the node is shutting down");
    await Promise.all([...this.workers].map(({ exited }) => exited));
  }
}
