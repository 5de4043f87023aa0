/**
 * The `npx` that started this program, if any. npm hands signals to the shell that it runs a program in,
 * and some shells (dash, Debian's `sh`) end by them without handing them on: the program would stay.
 * The same holds where one of the processes between them is killed. So the program looks for itself
 * whether they are still there.
 */
import { type Clock, every, type Timer } from "../async/clock.ts";
import { readProcFile } from "./proc_file.ts";

/** What is known of a process. */
export interface ProcessInfo {
  readonly parent: number;
  readonly commandLine: string;
}

/** What `npx` and `npm exec` call their process, and what `npm/bin.js` calls its own. */
const LAUNCHER = /^(npm exec|takhin)\b/;

/** How many processes may stand between npm and the program: a shell, `deno task` and some more. */
const GENERATIONS_MAX = 6;

/** How often the processes are looked at, in milliseconds. */
const CHECK_MS = 500;

/** A process of this machine, or null where there is none. */
export function processInfo(pid: number): ProcessInfo | null {
  const stat = readProcFile(`/proc/${pid}/stat`);
  const commandLine = readProcFile(`/proc/${pid}/cmdline`);
  if (stat === null || commandLine === null) return null;
  // The name before the state and the parent's id may hold blanks and brackets.
  const [, parent] = stat.slice(stat.lastIndexOf(") ") + 2).split(" ");
  return { parent: Number(parent), commandLine: commandLine.replaceAll("\0", " ") };
}

/** The processes from `pid` up to the one that all began with, or null where nobody is known to. */
function descentFrom(pid: number, infoOf: typeof processInfo): number[] | null {
  const descent = [pid];
  let length = 0;
  for (let info = infoOf(pid); info !== null && descent.length <= GENERATIONS_MAX;) {
    if (LAUNCHER.test(info.commandLine)) length = descent.length;
    descent.push(info.parent);
    info = infoOf(info.parent);
  }
  return length === 0 ? null : descent.slice(0, length);
}

/**
 * Calls `run` once, when the `npx` that started the process `pid` has gone, or one between them. Does
 * nothing for a process that was started otherwise.
 */
export function onLauncherGone(
  pid: number,
  run: () => void,
  clock: Clock,
  infoOf = processInfo,
): Timer | null {
  const descent = descentFrom(pid, infoOf);
  if (descent === null) return null;
  const timer = every(clock, CHECK_MS, () => {
    const isWhole = descent.every((each, i) => {
      const parent = infoOf(each)?.parent;
      return parent !== undefined && (i === descent.length - 1 || parent === descent[i + 1]);
    });
    if (isWhole) return;
    timer.cancel();
    run();
  });
  return timer;
}
