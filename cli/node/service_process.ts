/** The compiled executable cannot run another module, so it also serves as its own service process. */
import { runServiceProcess } from "../../server/service_process/child/main.ts";

export const main = (): Promise<number> => runServiceProcess();
