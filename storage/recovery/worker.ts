/** Entry point of the workers that `RecoveryInWorker` starts. Each recovers one log at a time. */
import { systemFiles } from "../../lib/fs/files.ts";
import { serveJobs } from "../../lib/async/worker_jobs.ts";
import { recoveryWork } from "./recovery_in_process.ts";

serveJobs(recoveryWork(systemFiles));
