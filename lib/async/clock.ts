/** Pure code takes a `Clock` as a parameter, so that tests and simulations control time. */
import { setImmediate } from "node:timers";

/** A scheduled call that can be canceled. */
export interface Timer {
  cancel(): void;
}

export interface Clock {
  /** Set if this clock only corrects the Unix time of another, whose timers it uses. */
  readonly system?: Clock;
  /** Unix time in milliseconds. */
  now(): number;
  /** See `expiryTime`. */
  earliest?(): number;
  /** Monotonic time in milliseconds, from an arbitrary origin. */
  monotonic(): number;
  /** How far the time since boot is ahead of `monotonic`. It grows while the machine is suspended. */
  suspendedMs?(): number;
  /** Calls `run` once, `delayMs` milliseconds from now. */
  schedule(delayMs: number, run: () => void): Timer;
}

/** The Unix time by which data expires. It is earlier than `now` while the clock is in doubt. */
export function expiryTime(clock: Pick<Clock, "now" | "earliest">): number {
  return clock.earliest?.() ?? clock.now();
}

/** The maximum delay that the runtime's timers accept. */
export const DELAY_MS_MAX = 0x7fffffff;

/** Schedules a delay above `DELAY_MS_MAX`, which is 24.8 days, as a chain of timers. */
export function scheduleChained(clock: Clock, delayMs: number, run: () => void): Timer {
  let timer = clock.schedule(DELAY_MS_MAX, () => {
    timer = clock.schedule(delayMs - DELAY_MS_MAX, run);
  });
  return { cancel: () => timer.cancel() };
}

/** The system clock. Only timers with no delay keep the process alive. */
export const systemClock: Clock = {
  now: () => Date.now(),
  monotonic: () => performance.now(),
  // Querying first avoids a permission prompt.
  suspendedMs: () =>
    Deno.permissions.querySync({ name: "sys", kind: "osUptime" }).state === "granted"
      ? Deno.osUptime() * 1000 - performance.now()
      : 0,
  schedule(delayMs, run) {
    if (delayMs > DELAY_MS_MAX) return scheduleChained(systemClock, delayMs, run);
    const id = setTimeout(run, Math.max(0, delayMs));
    if (delayMs > 0) Deno.unrefTimer(id);
    return { cancel: () => clearTimeout(id) };
  },
};

/**
 * Calls `run` after the current task. This is cheap, but it does not yield to I/O: the runtime
 * polls sockets and timers only when it is idle or after 61 ticks (tokio's `event_interval`), so a
 * long chain of these calls starves all connections. Long-running work must use `afterIoPoll`.
 */
export function inNextIteration(run: () => void): void {
  setImmediate(run);
}

/**
 * Calls `run` after the runtime has polled its sockets, so that pending input is handled first. It
 * takes one to two milliseconds. If the event loop stays busy for that long, the timer can fire
 * without a poll; `Scheduler` accounts for that.
 */
export function afterIoPoll(clock: Clock, run: () => void): void {
  clock.schedule(0, run);
}

/** The runtime polls its sockets after this many ticks, even if it is busy. */
export const TICKS_PER_IO_POLL = 61;

/**
 * Like `afterIoPoll`, but takes only about 0.4 ms, because it keeps the event loop running until
 * the poll is due. That time is CPU time, so use it only between slices that are as short.
 */
export function afterForcedIoPoll(run: () => void): void {
  let ticks = TICKS_PER_IO_POLL;
  const tick = () => --ticks > 0 ? inNextIteration(tick) : run();
  inNextIteration(tick);
}

/** Resolves after `ms` milliseconds. */
export function sleep(clock: Clock, ms: number): Promise<void> {
  return new Promise((resolve) => void clock.schedule(ms, resolve));
}

/** Like `sleep`, but resolves early if the signal is aborted. */
export function sleepUntilAborted(clock: Clock, ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) return resolve();
    const wake = () => {
      timer.cancel();
      signal.removeEventListener("abort", wake);
      resolve();
    };
    const timer = clock.schedule(ms, wake);
    signal.addEventListener("abort", wake);
  });
}

/** Like `sleep` or `sleepUntilAborted`, but keeps the process alive while it waits. */
export async function sleepKeepingAlive(
  clock: Clock,
  ms: number,
  signal?: AbortSignal,
): Promise<void> {
  const keepAlive = setInterval(() => {}, DELAY_MS_MAX);
  try {
    await (signal === undefined ? sleep(clock, ms) : sleepUntilAborted(clock, ms, signal));
  } finally {
    clearInterval(keepAlive);
  }
}

/** Settles as `work` does, or resolves to null if that takes longer than `ms` milliseconds. */
export async function awaitWithTimeout<T>(
  clock: Clock,
  ms: number,
  work: Promise<T>,
): Promise<T | null> {
  const timeout = Promise.withResolvers<null>();
  const timer = clock.schedule(ms, () => timeout.resolve(null));
  try {
    return await Promise.race([work, timeout.promise]);
  } finally {
    timer.cancel();
  }
}

/** Calls `run` every `periodMs` milliseconds until canceled. */
export function every(clock: Pick<Clock, "schedule">, periodMs: number, run: () => void): Timer {
  let timer = clock.schedule(periodMs, tick);
  let canceled = false;
  function tick() {
    run();
    if (!canceled) timer = clock.schedule(periodMs, tick);
  }
  return {
    cancel() {
      canceled = true;
      timer.cancel();
    },
  };
}
