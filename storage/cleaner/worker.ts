/** The worker in which logs are compacted, one at a time. It is started by `CleaningInWorker`. */
import { systemClock } from "../../lib/async/clock.ts";
import { systemFiles } from "../../lib/fs/files.ts";
import { systemRandom } from "../../lib/random.ts";
import { toBackground } from "../../lib/os/thread_priority.ts";
import { serveJobs } from "../../lib/async/worker_jobs.ts";
import { cleaningWork } from "./cleaning_in_process.ts";

toBackground();
serveJobs(cleaningWork({ files: systemFiles, clock: systemClock, random: systemRandom }));
