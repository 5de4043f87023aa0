/** Waiting and timing. */
import { sleepKeepingAlive, systemClock } from "../lib/async/clock.ts";

export const sleep = (ms: number): Promise<void> => sleepKeepingAlive(systemClock, ms);

/** Returns the duration of `work` in milliseconds. */
export async function elapsedMs(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await work();
  return performance.now() - startMs;
}
