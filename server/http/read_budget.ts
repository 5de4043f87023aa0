/**
 * Limits the bytes that unauthenticated HTTP/2 connections together deliver per event loop iteration. A few bytes open
 * a stream, and the runtime opens all streams that it has received before it yields. Authenticated connections
 * share a second budget, in which each frame counts as `FRAME_BYTES` whatever its size.
 */
import { afterIoPoll, type Clock } from "../../lib/async/clock.ts";

/** Enough for an ordinary request, or a few dozen minimal ones. */
export const BYTES_PER_ITERATION = 512;

export const FRAMES_PER_ITERATION = 32;
export const FRAME_BYTES = BYTES_PER_ITERATION / FRAMES_PER_ITERATION;

/** A read counts as at least this much, because even the shortest may open a session. */
const READ_BYTES_MIN = 128;

export class ReadBudget {
  /** Holds at most one entry per connection. */
  private readonly waiting: { readonly bytes: number; readonly resolve: () => void }[] = [];
  private spentBytes = 0;

  constructor(private readonly clock: Clock, private readonly readBytesMin = READ_BYTES_MIN) {}

  /** Resolves when the bytes may be delivered. */
  take(bytes: number): Promise<void> {
    return new Promise((resolve) => {
      this.waiting.push({ bytes, resolve });
      this.grant();
    });
  }

  private grant(): void {
    while (this.waiting.length > 0 && this.spentBytes < BYTES_PER_ITERATION) {
      const { bytes, resolve } = this.waiting.shift()!;
      this.spentBytes += Math.max(bytes, this.readBytesMin);
      resolve();
      if (this.spentBytes < BYTES_PER_ITERATION) continue;
      afterIoPoll(this.clock, () => {
        this.spentBytes = 0;
        this.grant();
      });
    }
  }
}
