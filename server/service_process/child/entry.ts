/** The main module of the service process, and of the worker that replaces it. */
import { guardOpIds } from "../../../lib/os/op_id_guard.ts";
import { runServiceProcess, runServiceWorker } from "./main.ts";

guardOpIds();
await ("WorkerGlobalScope" in globalThis ? runServiceWorker() : runServiceProcess());
