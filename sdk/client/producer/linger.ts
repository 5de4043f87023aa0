/** Releases the batches of all partitions together, so that they share their requests. */
import { type Clock, inNextIteration, type Timer } from "../../../lib/async/clock.ts";

export class Linger {
  private round: PromiseWithResolvers<void> | null = null;
  private timer: Timer | null = null;
  private isEnding = false;

  constructor(private readonly clock: Clock, private readonly lingerMs: number) {}

  wait(isUrgent: boolean): Promise<void> {
    this.round ??= Promise.withResolvers();
    if (isUrgent || this.lingerMs === 0) this.end();
    else this.timer ??= this.clock.schedule(this.lingerMs, () => this.end());
    return this.round.promise;
  }

  /** Releases the waiting batches in the next event loop iteration. */
  end(): void {
    const { round } = this;
    if (round === null || this.isEnding) return;
    this.isEnding = true;
    inNextIteration(() => {
      this.timer?.cancel();
      this.round = this.timer = null;
      this.isEnding = false;
      round.resolve();
    });
  }
}
