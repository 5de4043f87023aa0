/** Two log directories, which would change the responses in the other suites. */
import { testLogDirs } from "../cases/log_dirs.ts";
import type { SuiteSet } from "./suite_set.ts";

export const LOG_DIRS: SuiteSet = {
  name: "log_dirs",
  moduleUrl: import.meta.url,
  logDirCount: 2,
  sharesState: true,
  suites: {
    logDirs: testLogDirs,
  },
};
