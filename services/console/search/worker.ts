/** The worker in which searches look through what they have fetched. It is started by `SearchInWorker`. */
import { toBackground } from "../../../lib/os/thread_priority.ts";
import { serveJobs } from "../../../lib/async/worker_jobs.ts";
import { searchPiece } from "./piece.ts";

toBackground();
serveJobs(searchPiece);
