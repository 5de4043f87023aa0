/** A worker in which logs are recovered, one at a time. It is started by `RecoveryInWorker`. */
import { systemFiles } from "../../lib/fs/files.ts";
import { serveJobs } from "../../lib/async/worker_jobs.ts";
import { recoveryWork } from "./recovery_in_process.ts";

serveJobs(recoveryWork(systemFiles));
