/**
 * Limits the number of concurrent operations. Unlike with `ConcurrencyLimit`, waiting ones start only in
 * the pacer's steps, so at most `max` of them start in one event loop iteration.
 */
import type { Pacer } from "./pacer.ts";

export class PacedLimit {
  private readonly waiting = new Set<() => void>();
  private running = 0;
  private isStarting = false;

  constructor(private readonly max: number, private readonly pacer: Pacer) {}

  async whenFree<T>(operation: () => Promise<T>): Promise<T> {
    if (this.running < this.max && this.waiting.size === 0) this.running++;
    else await new Promise<void>((resolve) => this.waiting.add(resolve));
    try {
      return await operation();
    } finally {
      this.running--;
      if (this.waiting.size > 0 && !this.isStarting) void this.startWaiting();
    }
  }

  /** Operations that complete without I/O would otherwise all run in one chain of microtasks. */
  private async startWaiting(): Promise<void> {
    this.isStarting = true;
    await this.pacer.yield();
    this.isStarting = false;
    for (const start of this.waiting) {
      if (this.running >= this.max) return;
      this.waiting.delete(start);
      this.running++;
      start();
    }
  }
}
