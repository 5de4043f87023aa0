/** Reuses chunk-sized buffers, which the garbage collector would free too late, and limits their number. */
import type { Clock } from "../../lib/async/clock.ts";
import { schedulerOf } from "../../lib/async/scheduler.ts";
import { Semaphore } from "../../lib/async/semaphore.ts";
import { CHUNK_BYTES } from "./data_object.ts";

/** Holds a chunk whose last batch has the default maximum size. Untouched pages cost no memory. */
const BUFFER_BYTES = CHUNK_BYTES + 1024 * 1024 + 4096;

/** Returns a buffer of exactly this size. It may reuse the memory of the previous result. */
export type Allocate = (bytes: number) => Uint8Array<ArrayBuffer>;

export class ChunkBuffers {
  private readonly free: Uint8Array<ArrayBuffer>[] = [];
  private readonly limit: Semaphore;

  constructor(buffersMax: number, clock: Clock) {
    this.limit = new Semaphore(buffersMax, schedulerOf(clock));
  }

  /** Runs `use` once a buffer is free. A failed request may still write to it, so it is then dropped. */
  lend<T>(use: (allocate: Allocate) => Promise<T>): Promise<T> {
    return this.limit.run(async () => {
      const buffer = this.free.pop() ?? new Uint8Array(BUFFER_BYTES);
      const result = await use((bytes) =>
        bytes <= buffer.length ? buffer.subarray(0, bytes) : new Uint8Array(bytes)
      );
      this.free.push(buffer);
      return result;
    });
  }
}
