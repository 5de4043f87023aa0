/** The main module of a worker process. */
import { guardOpIds } from "../../lib/os/op_id_guard.ts";
import { runWorkerProcess } from "./main.ts";

guardOpIds();
await runWorkerProcess();
