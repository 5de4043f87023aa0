/** Runs compaction on the calling thread, for tests and in-memory file systems. */
import { InProcessJobRunner, type Work } from "../../lib/async/jobs.ts";
import { type CleaningEnvironment, cleanLog } from "./clean_log.ts";
import type { CleanedGroup, CleaningJob, CleaningResult } from "./cleaning.ts";

/** The dependencies that all compaction jobs share. */
type SharedEnvironment = Omit<CleaningEnvironment, "isAborted" | "sleep">;

/** Compacts a log, and emits an event for each segment group whose replacement is complete. */
export function cleaningWork(
  environment: SharedEnvironment,
): Work<CleaningJob, CleanedGroup, CleaningResult> {
  return (job, { emit, isAborted, sleep }) =>
    cleanLog({ ...environment, isAborted, sleep }, job, emit);
}

export class CleaningInProcess
  extends InProcessJobRunner<CleaningJob, CleanedGroup, CleaningResult> {
  constructor({ sleep, ...environment }: SharedEnvironment & Pick<CleaningEnvironment, "sleep">) {
    super(cleaningWork(environment), sleep);
  }
}
