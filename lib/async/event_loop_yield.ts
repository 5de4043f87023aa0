/** For work that waits for others here and there, and so cannot be a generator: lets everybody have a turn. */
import type { Clock } from "./clock.ts";
import type { Pacer } from "./pacer.ts";

/** How long it may hold the event loop, in milliseconds, unless something else is given. */
const HELD_MS_MAX = 3;

export interface LoopOwner {
  readonly clock: Clock;
  readonly pacer: Pick<Pacer, "rest">;
}

export class Turns {
  private sinceMs: number;

  constructor(private readonly loop: LoopOwner, private readonly heldMsMax = HELD_MS_MAX) {
    this.sinceMs = loop.clock.monotonic();
  }

  /** To be called wherever others may come in between. Returns what to wait for, if it is their turn. */
  next(): Promise<void> | undefined {
    const { clock, pacer } = this.loop;
    if (clock.monotonic() - this.sinceMs < this.heldMsMax) return undefined;
    return pacer.rest().then(() => {
      this.sinceMs = clock.monotonic();
    });
  }

  /** It has waited for something else. */
  hadRest(): void {
    this.sinceMs = this.loop.clock.monotonic();
  }
}
