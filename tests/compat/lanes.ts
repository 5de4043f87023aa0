/** Schedules the parts. They often wait, so several run concurrently. */

/**
 * `parallel` parts may run concurrently. `exclusive` parts measure time or need all cores. `last`
 * parts inspect the files that the other parts left.
 */
export type Lane = "parallel" | "exclusive" | "last";

export const LANES = 3;

export interface Job {
  readonly lane: Lane;
  readonly run: () => Promise<void>;
}

/**
 * Runs the exclusive jobs, then the parallel jobs in the lanes, then the jobs that must run last.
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
