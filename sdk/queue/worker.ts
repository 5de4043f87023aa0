/** Runs a handler for the records of a share consumer, and acknowledges each with the handler's result. */
import type { ClusterClient } from "../../client/cluster.ts";
import type {
  AcknowledgeType,
  AcquiredRecord,
  LockLostError,
} from "../../client/share/acquired_record.ts";
import { ShareConsumer } from "../../client/share/share_consumer.ts";
import { awaitWithTimeout } from "../../lib/async/clock.ts";
import { keepingAlive, portableClock } from "../runtime/clock.ts";
import { requireKnownOptions } from "../runtime/options.ts";
import type { Codec, Handler, Job, StopOptions, Worker, WorkerOptions } from "./api.d.ts";
import { ErrorReports } from "./error_reports.ts";
import { jobInfoOf } from "./jobs.ts";
import { explainMissingTopic } from "./setup.ts";

const STOP_TIMEOUT_MS = 30_000;
const CONCURRENCY_MAX = 10_000;

export class RejectError extends Error {
  override name = "RejectError";
}

export interface QueueWorkerOptions<T> extends WorkerOptions<T> {
  readonly openCluster: () => ClusterClient;
  readonly topic: string;
  readonly group: string;
  readonly codec: Codec<T>;
  readonly handler: Handler<T>;
  readonly onStopped: () => void;
}

export class QueueWorker<T> implements Worker {
  private readonly consumer: ShareConsumer;
  private readonly errors: ErrorReports;
  /** A job occupies its slot until its handler returns, even after its lock is lost. */
  private readonly running = new Map<AcquiredRecord, AbortController>();
  /** Jobs that are running or waiting for the result of their acknowledgement. */
  private readonly unfinished = new Set<Promise<void>>();
  private readonly dispatched: Promise<void>;
  private readonly stopped = Promise.withResolvers<void>();
  private isClosed = false;

  constructor(private readonly options: QueueWorkerOptions<T>) {
    const { openCluster, topic, group, concurrency = 1, onError } = options;
    if (!Number.isInteger(concurrency) || concurrency < 1 || concurrency > CONCURRENCY_MAX) {
      throw new RangeError(
        `Invalid concurrency ${concurrency}: use an integer from 1 to ${CONCURRENCY_MAX}`,
      );
    }
    this.errors = new ErrorReports(portableClock, onError);
    this.consumer = new ShareConsumer({
      openCluster,
      groupId: group,
      topics: [topic],
      clock: portableClock,
      renewsLocks: true,
      onLockLost: (record, error) => this.onLockLost(record, error),
      onRetry: (error) =>
        this.errors.reportIfPersistent(explainMissingTopic(error, topic) as Error),
    });
    this.dispatched = keepingAlive(this.dispatch(concurrency));
  }

  private async dispatch(concurrency: number): Promise<void> {
    const recordsMax = () => concurrency - this.running.size;
    while (!this.isClosed) {
      try {
        const records = await this.consumer.receive({ recordsMax, waitMs: Infinity });
        // Without a deadline, only a drained or closed consumer returns no records.
        if (records.length === 0) return;
        for (const record of records) this.start(record);
      } catch (error) {
        this.errors.reportUnlessRepeated(error as Error);
      }
    }
  }

  private start(record: AcquiredRecord): void {
    if (!record.isHeld) return;
    const abort = new AbortController();
    this.running.set(record, abort);
    const finished = this.process(record, abort.signal).then(() => {
      this.unfinished.delete(finished);
    });
    this.unfinished.add(finished);
  }

  private onLockLost(record: AcquiredRecord, error: LockLostError): void {
    this.running.get(record)?.abort(error);
    this.errors.report(error, jobInfoOf(record));
  }

  private decode({ record }: AcquiredRecord): T {
    try {
      return this.options.codec.decode(record.value);
    } catch (cause) {
      throw new RejectError(`Failed to decode the job: ${cause}`, { cause });
    }
  }

  /** Never rejects. */
  private async process(record: AcquiredRecord, signal: AbortSignal): Promise<void> {
    const { handler, onCompleted } = this.options;
    const info = jobInfoOf(record);
    let job: Job<T> | undefined;
    let type: AcknowledgeType = "accept";
    try {
      job = { ...info, data: this.decode(record), signal };
      await handler(job);
    } catch (error) {
      type = error instanceof RejectError ? "reject" : "release";
      const isAbort = signal.aborted &&
        (error === signal.reason || (error as Error | null)?.cause === signal.reason);
      if (!isAbort) this.errors.report(error, job ?? info);
    }
    // This also makes the consumer check for a free slot, so it is called even if the lock is lost.
    const acknowledged = this.consumer.acknowledge(record, type);
    // The call above may have found that the lock expired, which aborts a job only while it is listed.
    this.running.delete(record);
    try {
      await acknowledged;
      if (type === "accept") await onCompleted?.(job!);
    } catch (error) {
      // A lost lock was already reported.
      if (!signal.aborted) this.errors.report(error, job ?? info);
    }
  }

  /** Of several calls, the earliest timeout applies. */
  async stop(options: StopOptions = {}): Promise<void> {
    requireKnownOptions("stop()", options, ["timeoutMs"]);
    await keepingAlive(this.shutDown(options.timeoutMs ?? STOP_TIMEOUT_MS));
  }

  private async shutDown(timeoutMs: number): Promise<void> {
    this.consumer.drain();
    const finished = this.dispatched.then(() => Promise.all(this.unfinished));
    const { promise: stopped, resolve } = this.stopped;
    await awaitWithTimeout(portableClock, timeoutMs, Promise.race([finished, stopped]));
    this.isClosed = true;
    resolve();
    await this.consumer.close();
    this.options.onStopped();
  }
}
