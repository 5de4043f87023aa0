/** A worker can neither release spare space nor see held files, so a full disk is recovered in process. */
import { isOutOfSpace } from "../../lib/fs/files.ts";
import type { JobRunner } from "../../lib/async/jobs.ts";
import type { RecoveryJob } from "../recovery/recovery.ts";
import type { Disks } from "./disks.ts";

export function withFullDiskFallback<
  Job extends Pick<RecoveryJob, "directory" | "names">,
  Event,
  Result,
>(
  worker: JobRunner<Job, Event, Result>,
  inProcess: JobRunner<Job, Event, Result>,
  disks: Disks,
): JobRunner<Job, Event, Result> {
  return {
    run(job, onEvent) {
      const space = disks.at(job.directory)?.space;
      const isShort = space !== undefined &&
        (space.spare.held.count > 0 || space.spare.freeBytes < space.reserveBytes / 4);
      if (isShort) return inProcess.run(job, onEvent);
      let running = worker.run(job, onEvent);
      const done = running.done.catch((error) => {
        if (!isOutOfSpace(error)) throw error;
        // The worker may have created or removed files.
        running = inProcess.run({ ...job, names: undefined }, onEvent);
        return running.done;
      });
      return { done, abort: () => running.abort() };
    },
    close: () => worker.close(),
  };
}
