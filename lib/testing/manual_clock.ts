import type { Clock, Timer } from "../async/clock.ts";

interface Scheduled {
  readonly at: number;
  /** How many were scheduled before. */
  readonly order: number;
  readonly run: () => void;
}

/** A clock that stands still until it is advanced: for tests and simulations. */
export class ManualClock implements Clock {
  private time: number;
  private scheduled = 0;
  /** Who is due first is last. */
  private readonly pending: Scheduled[] = [];

  constructor(startMs = 1_700_000_000_000) {
    this.time = startMs;
  }

  now(): number {
    return this.time;
  }

  monotonic(): number {
    return this.time;
  }

  schedule(delayMs: number, run: () => void): Timer {
    const { pending } = this;
    const scheduled = { at: this.time + Math.max(0, delayMs), order: this.scheduled++, run };
    pending.splice(this.placeOf(scheduled), 0, scheduled);
    return {
      cancel: () => {
        const place = this.placeOf(scheduled);
        if (pending[place] === scheduled) pending.splice(place, 1);
      },
    };
  }

  /** How many are due after somebody. */
  private placeOf({ at, order }: Scheduled): number {
    let [from, to] = [0, this.pending.length];
    while (from < to) {
      const middle = (from + to) >>> 1;
      const other = this.pending[middle];
      if (other.at > at || (other.at === at && other.order > order)) from = middle + 1;
      else to = middle;
    }
    return from;
  }

  /** Moves time on by `ms`, running what comes due, in order. */
  advance(ms: number): void {
    const end = this.time + ms;
    for (;;) {
      const next = this.pending.at(-1);
      if (next === undefined || next.at > end) break;
      this.pending.pop();
      this.time = Math.max(this.time, next.at);
      next.run();
    }
    this.time = end;
  }

  /** Time goes on by `ms` while nothing runs, as in a process that is paused: what came due is late. */
  jump(ms: number): void {
    this.time += ms;
  }
}
