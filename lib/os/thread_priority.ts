/** Lowers the CPU priority of background threads, so that they do not delay client requests. */
import { libc, linuxLibc } from "./libc.ts";

const PRIO_PROCESS = 0;
const THIS_THREAD = 0;
const SCHED_BATCH = 3;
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

/**
 * Keeps a thread, and those that it starts later, from preempting others when it wakes up. Its share
 * of the CPU does not change. Returns whether that succeeded, which it does only on Linux.
 */
export function scheduleAsBatch(threadId: number): boolean {
  return linuxLibc()?.sched_setscheduler(threadId, SCHED_BATCH, new Int32Array(1)) === 0;
}
