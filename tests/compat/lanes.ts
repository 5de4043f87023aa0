/** Schedules the parts. Most of them mostly wait, so two run concurrently. */
import type { Lane } from "./parts.ts";

export const LANES = 2;

export interface Job {
  readonly lane: Lane;
  readonly run: () => Promise<void>;
}

/**
 * Runs the exclusive jobs, then the parallel jobs in two lanes, then the jobs that must run last.
 */
export async function runInLanes(jobs: readonly Job[]): Promise<void> {
  const of = (lane: Lane) => jobs.filter((job) => job.lane === lane).values();
  const parallel = of("parallel");
  const lane = async (jobs: Iterable<Job>) => {
    for (const { run } of jobs) await run();
  };
  await lane(of("exclusive"));
  await Promise.all(Array.from({ length: LANES }, () => lane(parallel)));
  await lane(of("last"));
}
