/**
 * Yields the event loop periodically, for work that awaits promises and therefore cannot be a
 * generator.
 */
import type { Clock } from "./clock.ts";
import type { Pacer } from "./pacer.ts";

/** The default for how long the work may hold the event loop. */
const SLICE_MS_MAX = 3;

export interface LoopOwner {
  readonly clock: Clock;
  readonly pacer: Pick<Pacer, "rest">;
}

export class Turns {
  private sinceMs: number;

  constructor(private readonly loop: LoopOwner, private readonly heldMsMax = SLICE_MS_MAX) {
    this.sinceMs = loop.clock.monotonic();
  }

  /**
   * Call this wherever the work can be interrupted. Returns a promise to await if the time slice is
   * used up.
   */
  next(): Promise<void> | undefined {
    const { clock, pacer } = this.loop;
    if (clock.monotonic() - this.sinceMs < this.heldMsMax) return undefined;
    return pacer.rest().then(() => {
      this.sinceMs = clock.monotonic();
    });
  }

  /** Starts a new time slice. Call this after awaiting something else. */
  hadRest(): void {
    this.sinceMs = this.loop.clock.monotonic();
  }
}
