/** A clock for testing retries. */
import { type Clock, systemClock } from "../../lib/async/clock.ts";

/** The longest delay that counts as a retry backoff. */
const BACKOFF_MS_MAX = 1000;

/** Returns a clock that skips retry backoffs and records their durations. */
export function noBackoffClock(): { readonly clock: Clock; readonly backoffs: number[] } {
  const backoffs: number[] = [];
  const clock: Clock = {
    ...systemClock,
    schedule(delayMs, run) {
      if (delayMs > BACKOFF_MS_MAX) return systemClock.schedule(delayMs, run);
      backoffs.push(delayMs);
      queueMicrotask(run);
      return { cancel() {} };
    },
  };
  return { clock, backoffs };
}
