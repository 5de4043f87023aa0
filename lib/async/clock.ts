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
