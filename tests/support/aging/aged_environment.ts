/** The environment variables that age a Deno process. */
import { fileURLToPath } from "node:url";

const PRELOAD = fileURLToPath(new URL("./wrap_op_ids.cjs", import.meta.url));

/** With `reportedWraps`, each thread prints "NAME wrapped N times" to standard error once. */
export function agedEnvironment(reportedWraps = 0): Record<string, string> {
  return {
    NODE_OPTIONS: `--require ${JSON.stringify(PRELOAD)}`,
    REPORTED_WRAPS: String(reportedWraps),
  };
}
