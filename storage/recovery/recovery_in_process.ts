/** Recovery in the thread that asks for it: for little work, tests and disks in memory. */
import type { FileSystem } from "../../lib/fs/files.ts";
import { JobsInProcess, type Work } from "../../lib/async/jobs.ts";
import { recoverLog } from "./recover_log.ts";
import type { RecoveryJob, RecoveryResult } from "./recovery.ts";

export function recoveryWork(files: FileSystem): Work<RecoveryJob, number, RecoveryResult> {
  return (job, context) => recoverLog(files, job, context);
}

export class RecoveryInProcess extends JobsInProcess<RecoveryJob, number, RecoveryResult> {
  /** `defer` runs each log's recovery, so that others come to their turn between two. */
  constructor(files: FileSystem, defer?: (run: () => void) => void) {
    super(recoveryWork(files), () => {}, defer);
  }
}
