/** Looks through pieces in a worker, off the event loop; it ends when nobody has searched for a while. */
import type { Clock, Timer } from "../../../lib/async/clock.ts";
import { OneAtATime } from "../../../lib/async/serial_queue.ts";
import { JobsInWorker } from "../../../lib/async/worker_jobs.ts";
import type { Piece, PieceResult } from "./piece.ts";

/** How long the worker waits for more, in milliseconds. */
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

  /** The bytes of the piece are gone afterwards: nobody else may have a part of their buffer. */
  search(piece: Piece): Promise<PieceResult> {
    return this.turns.run(async () => {
      this.idle?.cancel();
      try {
        return await this.jobs.run(piece, () => {}).done;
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
