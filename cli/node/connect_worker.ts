/** The compiled executable cannot run another module, so it also serves as its own Connect worker. */
import { runWorkerProcess } from "../../connect/worker/main.ts";

export const main = (): Promise<number> => runWorkerProcess();
