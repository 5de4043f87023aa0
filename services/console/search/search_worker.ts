/**
 * Searches chunks in a worker, off the event loop. The worker is terminated when it has been idle
 * for a while.
 */
import type { Clock, Timer } from "../../../lib/async/clock.ts";
import { SerialQueue } from "../../../lib/async/serial_queue.ts";
import { WorkerJobRunner } from "../../../lib/async/worker_jobs.ts";
import type { Chunk, ChunkResult } from "./chunk.ts";

const IDLE_MS = 30_000;

export class SearchWorker {
  private readonly jobs = new WorkerJobRunner<Chunk, never, ChunkResult>(
    new URL("./worker.ts", import.meta.url),
    "search",
    ({ fetched }) => [fetched.bytes.buffer as ArrayBuffer],
  );
  private readonly queue = new SerialQueue();
  private idle: Timer | null = null;

  constructor(private readonly clock: Clock) {}

  /** Transfers the chunk's buffer to the worker, so nothing else may share that buffer. */
  search(chunk: Chunk): Promise<ChunkResult> {
    return this.queue.run(async () => {
      this.idle?.cancel();
      try {
        return await this.jobs.run(chunk, () => {}).done;
      } finally {
        this.idle = this.clock.schedule(IDLE_MS, () => this.jobs.close());
      }
    });
  }

  close(): void {
    this.idle?.cancel();
    this.jobs.close();
  }
}
