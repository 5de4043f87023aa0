/**
 * Yields the event loop periodically, for work that awaits promises and therefore cannot be a
 * generator.
 */
import type { Clock } from "./clock.ts";
import type { Pacer } from "./pacer.ts";

/** The default for how long the work may hold the event loop. */
const SLICE_MS_MAX = 3;

export interface EventLoop {
  readonly clock: Clock;
  readonly pacer: Pick<Pacer, "yield">;
}

export class EventLoopYielder {
  private sliceStartMs: number;

  constructor(private readonly loop: EventLoop, private readonly sliceMsMax = SLICE_MS_MAX) {
    this.sliceStartMs = loop.clock.monotonic();
  }

  /**
   * Call this wherever the work can be interrupted. Returns a promise to await if the time slice is
   * used up.
   */
  yieldIfDue(): Promise<void> | undefined {
    const { clock, pacer } = this.loop;
    if (clock.monotonic() - this.sliceStartMs < this.sliceMsMax) return undefined;
    return pacer.yield().then(() => {
      this.sliceStartMs = clock.monotonic();
    });
  }

  /** Starts a new time slice. Call this after awaiting something else. */
  resetSlice(): void {
    this.sliceStartMs = this.loop.clock.monotonic();
  }
}
