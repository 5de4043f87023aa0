/** Lowers the CPU priority of background threads, so that they do not delay client requests. */
import { libc, linuxLibc } from "./libc.ts";

const PRIO_PROCESS = 0;
const THIS_THREAD = 0;
const SCHED_BATCH = 3;
const SYS_SCHED_SETATTR = { x86_64: 314, aarch64: 274 } as const;
/** The size of the first version of `struct sched_attr`. */
const SCHED_ATTR_BYTES = 48;

/** A `nice` value. A thread at 0 gets about nine times as much CPU time. */
const BACKGROUND_NICENESS = 10;

/**
 * Since Linux 6.12, a thread that wakes up preempts one with a longer time slice at once, instead
 * of at the next timer tick. The default slice is at most 3 ms. Older kernels ignore this one.
 */
const BATCH_SLICE_NS = 20_000_000n;

/**
 * Lowers the priority of the calling thread and returns whether that succeeded. Does nothing
 * outside Linux, because the priority would apply to the whole process.
 */
export function lowerThreadPriority(): boolean {
  return scheduleAsBatch(THIS_THREAD, BACKGROUND_NICENESS);
}

/**
 * Sets the `nice` value of a thread and of those that it starts later, keeps them from preempting
 * others, and lets others preempt them. Returns whether that succeeded, which it does only on Linux.
 */
export function scheduleAsBatch(threadId: number, niceness: number): boolean {
  const linux = linuxLibc();
  if (linux === null) return false;
  const attributes = new DataView(new ArrayBuffer(SCHED_ATTR_BYTES));
  attributes.setUint32(0, SCHED_ATTR_BYTES, true);
  attributes.setUint32(4, SCHED_BATCH, true);
  attributes.setInt32(16, niceness, true);
  attributes.setBigUint64(24, BATCH_SLICE_NS, true);
  const call = BigInt(SYS_SCHED_SETATTR[Deno.build.arch]);
  if (linux.syscall(call, BigInt(threadId), attributes.buffer, 0n) === 0n) return true;
  // Some sandboxes lack `sched_setattr`.
  return libc()!.setpriority(PRIO_PROCESS, threadId, niceness) === 0 &&
    linux.sched_setscheduler(threadId, SCHED_BATCH, new Int32Array(1)) === 0;
}
