/**
 * Detects when the `npx` that started this program exits. npm forwards signals to the shell that
 * runs the program, but some shells (dash, Debian's `sh`) exit without forwarding them, which
 * orphans the program. So does killing any process in between. The program therefore polls its
 * ancestors.
 */
import { type Clock, every, type Timer } from "../async/clock.ts";
import { readProcFile } from "./proc_file.ts";

export interface ProcessInfo {
  readonly parent: number;
  readonly commandLine: string;
}

/** Matches the process titles of `npx`, `npm exec` and `npm/bin.js`. */
const LAUNCHER = /^(npm exec|takhin)\b/;

/** The maximum number of processes between npm and the program, such as a shell and `deno task`. */
const GENERATIONS_MAX = 6;

const POLL_INTERVAL_MS = 500;

/** Returns a process's parent and command line, or null if it does not exist. */
export function processInfo(pid: number): ProcessInfo | null {
  const stat = readProcFile(`/proc/${pid}/stat`);
  const commandLine = readProcFile(`/proc/${pid}/cmdline`);
  if (stat === null || commandLine === null) return null;
  // The process name, which precedes the state and the parent PID, may contain spaces and
  // parentheses.
  const [, parent] = stat.slice(stat.lastIndexOf(") ") + 2).split(" ");
  return { parent: Number(parent), commandLine: commandLine.replaceAll("\0", " ") };
}

/** Returns the PIDs from `pid` up to the outermost launcher, or null if there is no launcher. */
function ancestorsOf(pid: number, infoOf: typeof processInfo): number[] | null {
  const ancestors = [pid];
  let length = 0;
  for (let info = infoOf(pid); info !== null && ancestors.length <= GENERATIONS_MAX;) {
    if (LAUNCHER.test(info.commandLine)) length = ancestors.length;
    ancestors.push(info.parent);
    info = infoOf(info.parent);
  }
  return length === 0 ? null : ancestors.slice(0, length);
}

/**
 * Calls `run` once, when the launcher of `pid` or any process in between exits. Returns null if the
 * process has no launcher.
 */
export function onLauncherExit(
  pid: number,
  run: () => void,
  clock: Clock,
  infoOf = processInfo,
): Timer | null {
  const ancestors = ancestorsOf(pid, infoOf);
  if (ancestors === null) return null;
  const timer = every(clock, POLL_INTERVAL_MS, () => {
    const isIntact = ancestors.every((each, i) => {
      const parent = infoOf(each)?.parent;
      return parent !== undefined && (i === ancestors.length - 1 || parent === ancestors[i + 1]);
    });
    if (isIntact) return;
    timer.cancel();
    run();
  });
  return timer;
}
