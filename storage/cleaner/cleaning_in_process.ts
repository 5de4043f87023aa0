/** Runs compaction on the calling thread, for tests and in-memory file systems. */
import { JobsInProcess, type Work } from "../../lib/async/jobs.ts";
import { type CleaningWorld, cleanLog } from "./clean_log.ts";
import type { CleaningJob, CleaningResult } from "./cleaning.ts";

/** The dependencies that all compaction jobs share. */
type SharedEnvironment = Omit<CleaningWorld, "isAborted" | "pause">;

/** Compacts a log, and emits an event for each segment group whose replacement is complete. */
export function cleaningWork(
  environment: SharedEnvironment,
): Work<CleaningJob, readonly number[], CleaningResult> {
  return (job, { tell, isAborted, pause }) =>
    cleanLog({ ...environment, isAborted, pause }, job, tell);
}

export class CleaningInProcess
  extends JobsInProcess<CleaningJob, readonly number[], CleaningResult> {
  constructor({ pause, ...environment }: SharedEnvironment & Pick<CleaningWorld, "pause">) {
    super(cleaningWork(environment), pause);
  }
}
