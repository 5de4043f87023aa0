/** The main module of the service process, and of the worker that replaces it. */
import { runServiceProcess, runServiceWorker } from "./main.ts";

await ("WorkerGlobalScope" in globalThis ? runServiceWorker() : runServiceProcess());
