/** The worker that searches fetched chunks. `SearchWorker` starts it. */
import { lowerThreadPriority } from "../../../lib/os/thread_priority.ts";
import { serveJobs } from "../../../lib/async/worker_jobs.ts";
import { searchChunk } from "./chunk.ts";

lowerThreadPriority();
serveJobs(searchChunk);
