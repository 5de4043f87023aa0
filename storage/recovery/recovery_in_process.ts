/** Runs recovery on the calling thread, for small jobs, tests and in-memory file systems. */
import type { FileSystem } from "../../lib/fs/files.ts";
import { InProcessJobRunner, type Work } from "../../lib/async/jobs.ts";
import { recoverLog } from "./recover_log.ts";
import type { RecoveryJob, RecoveryResult } from "./recovery.ts";

export function recoveryWork(files: FileSystem): Work<RecoveryJob, number, RecoveryResult> {
  return (job, context) => recoverLog(files, job, context);
}

export class RecoveryInProcess extends InProcessJobRunner<RecoveryJob, number, RecoveryResult> {
  /** `defer` schedules each job, so that the event loop can run between two logs. */
  constructor(files: FileSystem, defer?: (run: () => void) => void) {
    super(recoveryWork(files), () => {}, defer);
  }
}
