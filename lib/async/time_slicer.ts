/**
 * Starts tasks one at a time, and lets the event loop poll its sockets after each slice of their
 * work. A task is charged for its microtasks too, which is where async functions do most of their
 * work.
 */
import { afterForcedIoPoll, type Clock, inNextIteration } from "./clock.ts";

/** About the latency of a produce request, which may have to wait for one slice. */
export const SLICE_MS_MAX = 0.5;

export class TimeSlicer {
  /** The callers bound this queue. */
  private readonly waiting: (() => void)[] = [];
  private isRunning = false;
  private busyMs = 0;
  private idleSinceMs = 0;

  constructor(private readonly clock: Clock, private readonly afterPoll = afterForcedIoPoll) {}

  /** Resolves when the caller may start its task. Callers start in order. */
  acquire(): Promise<void> {
    return new Promise((resolve) => {
      this.waiting.push(resolve);
      if (this.isRunning) return;
      this.isRunning = true;
      // The event loop was free since the last task.
      this.busyMs = Math.max(0, this.busyMs - (this.clock.monotonic() - this.idleSinceMs));
      this.startNext();
    });
  }

  private startNext(): void {
    const { clock } = this;
    if (this.waiting.length === 0) {
      this.isRunning = false;
      this.idleSinceMs = clock.monotonic();
    } else if (this.busyMs >= SLICE_MS_MAX) {
      this.busyMs = 0;
      this.afterPoll(() => this.startNext());
    } else {
      const startMs = clock.monotonic();
      this.waiting.shift()!();
      inNextIteration(() => {
        this.busyMs += clock.monotonic() - startMs;
        this.startNext();
      });
    }
  }
}
