/**
 * Searches chunks and tests slow patterns in a worker, off the event loop. The worker is terminated when it has been idle
 * for a while.
 */
import type { Clock, Timer } from "../../../lib/async/clock.ts";
import { SerialQueue } from "../../../lib/async/serial_queue.ts";
import { WorkerJobRunner } from "../../../lib/async/worker_jobs.ts";
import type { Chunk, ChunkResult } from "../../records/scan/chunk.ts";
import type { PatternTest } from "../../records/scan/conditions.ts";

/** A chunk yields a `ChunkResult`, and pattern tests yield whether they all pass. */
export type SearchWorkerJob =
  | Chunk
  | { readonly tests: readonly { readonly source: string; readonly texts: readonly string[] }[] };

const IDLE_MS = 30_000;

export class SearchWorker {
  private readonly jobs = new WorkerJobRunner<SearchWorkerJob, never, ChunkResult | boolean>(
    new URL("./worker.ts", import.meta.url),
    "search",
    (job) => "tests" in job ? [] : [job.fetched.bytes.buffer as ArrayBuffer],
  );
  private readonly queue = new SerialQueue();
  private idle: Timer | null = null;

  constructor(private readonly clock: Clock) {}

  /** Transfers the chunk's buffer to the worker, so nothing else may share that buffer. */
  search(chunk: Chunk): Promise<ChunkResult> {
    return this.queue.run(() => this.run(chunk) as Promise<ChunkResult>);
  }

  /** Resolves to false without testing if the caller has canceled while the job was queued. */
  test(tests: readonly PatternTest[], isCanceled = () => false): Promise<boolean> {
    const job = {
      tests: tests.map(({ pattern, texts }) => ({ source: pattern.pattern(), texts })),
    };
    return this.queue.run(async () => !isCanceled() && await this.run(job) as boolean);
  }

  private async run(job: SearchWorkerJob): Promise<ChunkResult | boolean> {
    this.idle?.cancel();
    try {
      return await this.jobs.run(job, () => {}).done;
    } finally {
      this.idle = this.clock.schedule(IDLE_MS, () => this.jobs.close());
    }
  }

  close(): void {
    this.idle?.cancel();
    this.jobs.close();
  }
}
