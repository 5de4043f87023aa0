/** Reads a process's CPU and memory usage, and the machine's steal time, from proc(5). */

/** Clock ticks per second: `sysconf(_SC_CLK_TCK)`, which is always 100 on Linux. */
const TICKS_PER_SECOND = 100;

/**
 * The indexes of `utime` and `stime` in /proc/PID/stat, counted from the field after the command
 * name.
 */
const USER_TICKS = 11;
const SYSTEM_TICKS = 12;

const KIB = 1024;

export interface MemoryUsage {
  /** Current resident set size (VmRSS). */
  readonly residentBytes: number;
  /** Peak resident set size (VmHWM). */
  readonly residentBytesMax: number;
}

/** Returns the user and system CPU time of all threads of a process. */
export function cpuSeconds(pid: number): number {
  const stat = Deno.readTextFileSync(`/proc/${pid}/stat`);
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return (Number(fields[USER_TICKS]) + Number(fields[SYSTEM_TICKS])) / TICKS_PER_SECOND;
}

export function memoryUsage(pid: number): MemoryUsage {
  const status = Deno.readTextFileSync(`/proc/${pid}/status`);
  const bytes = (name: string) =>
    Number(new RegExp(`^${name}:\\s+(\\d+) kB$`, "m").exec(status)?.[1]) * KIB;
  return { residentBytes: bytes("VmRSS"), residentBytesMax: bytes("VmHWM") };
}

/** The index of the steal time in the first line of /proc/stat. */
const STEAL = 8;

/**
 * Returns the total steal time: CPU time that the hypervisor has given to other virtual machines.
 */
export function stealSeconds(): number {
  const [all] = Deno.readTextFileSync("/proc/stat").split("\n");
  return Number(all.split(/\s+/)[STEAL]) / TICKS_PER_SECOND;
}
