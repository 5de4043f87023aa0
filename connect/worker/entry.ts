/** The main module of a worker process. */
import { runWorkerProcess } from "./main.ts";

await runWorkerProcess();
