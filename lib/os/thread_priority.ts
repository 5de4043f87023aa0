/** Lowers the CPU priority of background threads, so that they do not delay client requests. */
import { libc } from "./libc.ts";

const PRIO_PROCESS = 0;
const THIS_THREAD = 0;
/** A `nice` value. A thread at 0 gets about nine times as much CPU time. */
const BACKGROUND_NICENESS = 10;

/**
 * Lowers the priority of the calling thread and returns whether that succeeded. Does nothing
 * outside Linux, because the priority would apply to the whole process.
 */
export function lowerThreadPriority(): boolean {
  if (Deno.build.os !== "linux") return false;
  return libc()?.setpriority(PRIO_PROCESS, THIS_THREAD, BACKGROUND_NICENESS) === 0;
}
