/**
 * Detects that a node cannot load its code because its installation was moved or replaced. Imports,
 * worker threads and child processes all log that failure, so the log is the one place to watch.
 */
import { fileURLToPath } from "node:url";
import { errorCodeOf } from "../../lib/fs/files.ts";
import { readGitHead } from "../../lib/git_head.js";
import type { LogFields, LogOutput, RootLog } from "../../lib/logging/log_output.ts";
import { reportLoadFailure } from "../../lib/os/lazy_module.ts";

/** Any module that the bundle keeps as a file would do. */
const INSTALLED_FILE = new URL("../service_process/child/entry.ts", import.meta.url);

/** The runtime's messages. A plugin or a client can cause them too, so they alone prove nothing. */
const LOAD_FAILURE = /Module not found|Cannot find module|does not provide an export named/;

/** Changes if the files are moved or installed again, or if a checkout moves to another commit. */
function installationIdentity(): string {
  if (INSTALLED_FILE.protocol !== "file:" || Deno.build.standalone) return "";
  // Querying first avoids a permission prompt.
  if (Deno.permissions.querySync({ name: "read" }).state !== "granted") return "";
  try {
    const { ino, birthtime } = Deno.statSync(INSTALLED_FILE);
    const commit = readGitHead(fileURLToPath(new URL("../../../", INSTALLED_FILE)));
    return `${ino} ${birthtime?.getTime()} ${commit}`;
  } catch (error) {
    return errorCodeOf(error);
  }
}

/** Modifies and returns `root`. `identity` is for tests. */
export function watchInstallation(root: RootLog, identity = installationIdentity): RootLog {
  const initial = identity();
  const watch = <Log extends LogOutput>(log: Log): Log => {
    const watched = (write: LogOutput["warn"]) => (...line: [string, LogFields?]): void => {
      write.apply(log, line);
      const cause = Object.values(line[1] ?? {})
        .find((value) => typeof value === "string" && LOAD_FAILURE.test(value));
      if (cause !== undefined && identity() !== initial) reportLoadFailure(cause);
    };
    return Object.assign(log, { warn: watched(log.warn), error: watched(log.error) });
  };
  const area = root.area?.bind(root);
  return Object.assign(watch(root), { area: area && ((name: string) => watch(area(name))) });
}
