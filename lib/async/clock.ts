/** Time as a parameter: what is pure takes a `Clock`, so that tests and simulations own it. */
import { setImmediate } from "node:timers";

/** A pending call, to be cancelled. */
export interface Timer {
  cancel(): void;
}

export interface Clock {
  /** Wall-clock time, in milliseconds since 1970. */
  now(): number;
  /** Time that only grows, in milliseconds from an arbitrary beginning. */
  monotonic(): number;
  /** Calls `run` once, `delayMs` milliseconds from now. */
  schedule(delayMs: number, run: () => void): Timer;
}

/** The largest delay that the runtime's timers take, in milliseconds. */
const DELAY_MS_MAX = 0x7fffffff;

/** The machine's own time. Its timers do not keep the process alive, but for those that are due at once. */
export const systemClock: Clock = {
  now: () => Date.now(),
  monotonic: () => performance.now(),
  schedule(delayMs, run) {
    const id = setTimeout(run, Math.min(Math.max(0, delayMs), DELAY_MS_MAX));
    if (delayMs > 0) Deno.unrefTimer(id);
    return { cancel: () => clearTimeout(id) };
  },
};

/**
 * Calls `run` once whoever is running now has ended. It costs next to nothing, and is no way to let
 * others have their turn: the runtime looks at its sockets and timers only when it has nothing else to
 * run, or has gone round 61 times (`event_interval` of its tokio runtime). So many calls that each lead
 * to the next hold up everybody. What has much to do takes `afterSockets`.
 */
export function inLaterTurn(run: () => void): void {
  setImmediate(run);
}

/**
 * Calls `run` once sockets have had their turn: what others have sent by then is taken in first. A timer
 * fires only after a look at the sockets; it takes one to two milliseconds.
 */
export function afterSockets(clock: Clock, run: () => void): void {
  clock.schedule(0, run);
}

/** Fulfils `ms` milliseconds from now. */
export function pause(clock: Clock, ms: number): Promise<void> {
  return new Promise((resolve) => void clock.schedule(ms, resolve));
}

/** The same while nothing else keeps the process alive. */
export async function pauseAlive(clock: Clock, ms: number): Promise<void> {
  const held = setInterval(() => {}, DELAY_MS_MAX);
  try {
    await pause(clock, ms);
  } finally {
    clearInterval(held);
  }
}

/** Waits for `work`, but no longer than `ms` milliseconds: then it is null. Rejects where it does so by then. */
export async function atMost<T>(clock: Clock, ms: number, work: Promise<T>): Promise<T | null> {
  const late = Promise.withResolvers<null>();
  const timer = clock.schedule(ms, () => late.resolve(null));
  try {
    return await Promise.race([work, late.promise]);
  } finally {
    timer.cancel();
  }
}

/** Calls `run` every `periodMs` milliseconds until cancelled. */
export function every(clock: Clock, periodMs: number, run: () => void): Timer {
  let timer = clock.schedule(periodMs, tick);
  let cancelled = false;
  function tick() {
    run();
    if (!cancelled) timer = clock.schedule(periodMs, tick);
  }
  return {
    cancel() {
      cancelled = true;
      timer.cancel();
    },
  };
}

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
