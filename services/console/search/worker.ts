/** The worker that searches fetched chunks and tests slow patterns. `SearchWorker` starts it. */
import { lowerThreadPriority } from "../../../lib/os/thread_priority.ts";
import { serveJobs } from "../../../lib/async/worker_jobs.ts";
import { guardOpIds } from "../../../lib/os/op_id_guard.ts";
import { type ChunkResult, searchChunk } from "../../records/scan/chunk.ts";
import { parsePattern, passesAll } from "../../records/scan/conditions.ts";
import type { SearchWorkerJob } from "./search_worker.ts";

guardOpIds();
lowerThreadPriority();
serveJobs<SearchWorkerJob, never, ChunkResult | boolean>(async (job) =>
  "tests" in job
    ? passesAll(job.tests.map(({ source, texts }) => ({ pattern: parsePattern(source), texts })))
    : await searchChunk(job)
);
