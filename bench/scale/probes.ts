/** Producers that each write to one partition continuously, to measure how long writes are unavailable. */
import { sleep } from "../../tests/support/sleep.ts";
import type { TopicPartition, Workload } from "./workload.ts";

/** The delay between a probe's writes, and before a retry. */
const WRITE_INTERVAL_MS = 50;
const RETRY_MS = 25;

/** A write from its first attempt to its acknowledgment, on the monotonic clock. */
interface Write {
  readonly startMs: number;
  readonly endMs: number;
}

/**
 * Runs `work` while a probe writes to each partition. Each probe completes a write that starts after `work` has
 * finished. Returns the writes of each probe.
 */
export async function withProbes(
  workload: Workload,
  partitions: readonly TopicPartition[],
  work: () => Promise<void>,
): Promise<Write[][]> {
  let state: "running" | "finished" | "failed" = "running";
  const isFailed = () => state === "failed";
  const probes = Promise.all(partitions.map(async (partition) => {
    using probe = workload.fork();
    const writes: Write[] = [];
    for (let isLast = false; !isLast && !isFailed(); await sleep(WRITE_INTERVAL_MS)) {
      isLast = state === "finished";
      const startMs = performance.now();
      await probe.produce([partition], RETRY_MS);
      writes.push({ startMs, endMs: performance.now() });
    }
    return writes;
  }));
  const working = work().then(() => state = "finished", (error) => {
    state = "failed";
    throw error;
  });
  const [writes] = await Promise.all([probes, working]);
  return writes;
}

export function slowestWriteMs(probes: readonly Write[][]): number {
  return Math.max(...probes.flat().map(({ startMs, endMs }) => endMs - startMs));
}

/** How long after `failureMs` every probe had an acknowledgment of a write that it started after the failure. */
export function resumeMs(probes: readonly Write[][], failureMs: number): number {
  const firstWrites = probes.map((writes) => writes.find(({ startMs }) => startMs >= failureMs)!);
  return Math.max(...firstWrites.map(({ endMs }) => endMs - failureMs));
}
