/** Entry point of the workers that `RecoveryInWorker` starts. Each recovers one log at a time. */
import { systemFiles } from "../../lib/fs/files.ts";
import { serveJobs } from "../../lib/async/worker_jobs.ts";
import { guardOpIds } from "../../lib/os/op_id_guard.ts";
import { recoveryWork } from "./recovery_in_process.ts";

guardOpIds();
serveJobs(recoveryWork(systemFiles));
