/** The worker that searches fetched chunks. `SearchInWorker` starts it. */
import { toBackground } from "../../../lib/os/thread_priority.ts";
import { serveJobs } from "../../../lib/async/worker_jobs.ts";
import { searchPiece } from "./piece.ts";

toBackground();
serveJobs(searchPiece);
