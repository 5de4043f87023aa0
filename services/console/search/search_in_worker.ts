/**
 * Searches chunks in a worker, off the event loop. The worker is terminated when it has been idle
 * for a while.
 */
import type { Clock, Timer } from "../../../lib/async/clock.ts";
import { OneAtATime } from "../../../lib/async/serial_queue.ts";
import { JobsInWorker } from "../../../lib/async/worker_jobs.ts";
import type { Piece, PieceResult } from "./piece.ts";

const IDLE_MS = 30_000;

export class SearchInWorker {
  private readonly jobs = new JobsInWorker<Piece, never, PieceResult>(
    new URL("./worker.ts", import.meta.url),
    "search",
    ({ fetched }) => [fetched.bytes.buffer as ArrayBuffer],
  );
  private readonly turns = new OneAtATime();
  private idle: Timer | null = null;

  constructor(private readonly clock: Clock) {}

  /** Transfers the chunk's buffer to the worker, so nothing else may share that buffer. */
  search(chunk: Piece): Promise<PieceResult> {
    return this.turns.run(async () => {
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
