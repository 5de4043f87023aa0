/** Cleaning in the thread that asks for it, for tests and disks in memory. */
import { JobsInProcess, type Work } from "../../lib/async/jobs.ts";
import { type CleaningWorld, cleanLog } from "./clean_log.ts";
import type { CleaningJob, CleaningResult } from "./cleaning.ts";

/** What of the world is the same for each log that is compacted. */
type SharedWorld = Omit<CleaningWorld, "isAborted" | "pause">;

/** Compacts a log, telling of each group of segments whose replacement is written. */
export function cleaningWork(
  world: SharedWorld,
): Work<CleaningJob, readonly number[], CleaningResult> {
  return (job, { tell, isAborted, pause }) => cleanLog({ ...world, isAborted, pause }, job, tell);
}

export class CleaningInProcess
  extends JobsInProcess<CleaningJob, readonly number[], CleaningResult> {
  constructor({ pause, ...world }: SharedWorld & Pick<CleaningWorld, "pause">) {
    super(cleaningWork(world), pause);
  }
}
