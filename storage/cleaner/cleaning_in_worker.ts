/** Runs compaction in a worker, off the event loop. */
import { WorkerJobRunner } from "../../lib/async/worker_jobs.ts";
import type { CleanedGroup, CleaningJob, CleaningResult } from "./cleaning.ts";

export class CleaningInWorker extends WorkerJobRunner<CleaningJob, CleanedGroup, CleaningResult> {
  constructor() {
    super(new URL("./worker.ts", import.meta.url), "log-cleaner");
  }
}
