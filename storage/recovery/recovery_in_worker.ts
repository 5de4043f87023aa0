/** Runs recovery in a worker, off the event loop. */
import { WorkerJobRunner } from "../../lib/async/worker_jobs.ts";
import type { RecoveryJob, RecoveryResult } from "./recovery.ts";

export class RecoveryInWorker extends WorkerJobRunner<RecoveryJob, number, RecoveryResult> {
  constructor() {
    super(new URL("./worker.ts", import.meta.url), "log-recovery");
  }
}
