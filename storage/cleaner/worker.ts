/** Entry point of the worker that `CleaningInWorker` starts. It compacts one log at a time. */
import { systemClock } from "../../lib/async/clock.ts";
import { systemFiles } from "../../lib/fs/files.ts";
import { systemRandom } from "../../lib/random.ts";
import { lowerThreadPriority } from "../../lib/os/thread_priority.ts";
import { serveJobs } from "../../lib/async/worker_jobs.ts";
import { guardOpIds } from "../../lib/os/op_id_guard.ts";
import { cleaningWork } from "./cleaning_in_process.ts";

guardOpIds();
lowerThreadPriority();
serveJobs(cleaningWork({ files: systemFiles, clock: systemClock, random: systemRandom }));
