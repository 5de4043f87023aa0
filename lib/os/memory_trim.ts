/**
 * Returns freed native memory to the kernel. glibc retains it otherwise, such as the 10 MiB that the
 * optimizing compiler uses while a node warms up.
 */
import type { Clock, Timer } from "../async/clock.ts";
import { aboutEvery } from "../async/periodic.ts";
import { linuxLibc } from "./libc.ts";

export const CHECK_INTERVAL_MS = 2_000;
export const GROWTH_BYTES_MIN = 2 * 1024 * 1024;

/** A trim can block allocations on other threads, so the next one waits this many times its duration. */
export const BACKOFF_FACTOR = 1_000;

export interface NativeMemory {
  residentBytes(): number;
  /** Runs off the event loop, and never rejects. */
  trim(): Promise<void>;
}

export const systemMemory: NativeMemory = {
  residentBytes: () => Deno.memoryUsage().rss,
  async trim() {
    await linuxLibc()?.malloc_trim?.(0n);
  },
};

/** Trims whenever the resident memory has grown since the last trim. */
export function trimAfterGrowth(clock: Clock, memory: NativeMemory): Timer {
  let trimmedBytes = 0;
  let earliestMs = -Infinity;
  return aboutEvery(clock, CHECK_INTERVAL_MS, async () => {
    const startMs = clock.monotonic();
    if (startMs < earliestMs) return;
    const bytes = memory.residentBytes();
    trimmedBytes = Math.min(trimmedBytes, bytes);
    if (bytes - trimmedBytes < GROWTH_BYTES_MIN) return;
    earliestMs = Infinity;
    await memory.trim();
    trimmedBytes = memory.residentBytes();
    earliestMs = startMs + (clock.monotonic() - startMs) * BACKOFF_FACTOR;
  });
}
