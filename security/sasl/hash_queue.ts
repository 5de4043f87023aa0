/** Bounds the CPU time that unauthenticated clients can cause by password hashing. */
import { type Clock, sleep } from "../../lib/async/clock.ts";
import { SerialQueue } from "../../lib/async/serial_queue.ts";

const QUEUED_MAX = 1_000;

/** Limits the delay after a hash whose measured time includes a stall, in milliseconds. */
const IDLE_MS_MAX = 50;

/** The credentials cannot be checked now, and may be valid. */
export class RetryAuthenticationError extends Error {}

/** The client may retry later. */
export class TooManyAuthenticationsError extends RetryAuthenticationError {
  override name = "TooManyAuthenticationsError";
  override message = "too many authentication attempts are in progress; retry later";
}

/**
 * Runs one hash at a time and then idles for as long as it took, which uses at most half of one
 * core.
 */
export class HashQueue {
  private readonly queue = new SerialQueue();
  private queued = 0;
  private idleUntilMs = -Infinity;

  constructor(private readonly clock: Clock) {}

  /** Rejects with `TooManyAuthenticationsError` if the queue is full. */
  async run<T>(hash: () => Promise<T>): Promise<T> {
    if (this.queued >= QUEUED_MAX) throw new TooManyAuthenticationsError();
    this.queued++;
    try {
      return await this.queue.run(() => this.paced(hash));
    } finally {
      this.queued--;
    }
  }

  private async paced<T>(hash: () => Promise<T>): Promise<T> {
    const { clock } = this;
    const idleMs = this.idleUntilMs - clock.monotonic();
    if (idleMs > 0) await sleep(clock, idleMs);
    const startMs = clock.monotonic();
    const result = await hash();
    const endMs = clock.monotonic();
    this.idleUntilMs = endMs + Math.min(endMs - startMs, IDLE_MS_MAX);
    return result;
  }
}
