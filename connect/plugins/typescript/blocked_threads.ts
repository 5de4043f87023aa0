/**
 * Records that a sandbox was blocked when it was terminated. `Worker.terminate()` does not interrupt
 * running code in Deno 2.9, so an endless loop keeps a core busy until the node kills the worker process.
 */
import type { Clock } from "../../../lib/async/clock.ts";

let blockedSinceMs: number | null = null;

export function reportBlockedThread(clock: Clock): void {
  blockedSinceMs ??= clock.monotonic();
}

/** Whether a blocked thread was reported at least `ageMs` milliseconds ago. */
export function hasBlockedThread(clock: Clock, ageMs: number): boolean {
  return blockedSinceMs !== null && clock.monotonic() - blockedSinceMs >= ageMs;
}
