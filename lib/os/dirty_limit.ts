/** How much unwritten file data Linux has, and how much it allows (`domain_dirty_limits`). */
import { cgroupMemoryLimit } from "./cgroup_memory.ts";
import { type ReadFile, readNumber, readProcFile } from "./proc_file.ts";

/** The assumed limit on other systems, and if `/proc` cannot be read. */
const DEFAULT_LIMIT_BYTES = 1024 * 1024 * 1024;

/**
 * Returns the kernel's dirty threshold for this process: `vm.dirty_bytes` or `vm.dirty_ratio`,
 * scaled down to its cgroup's memory limit. The kernel starts to delay writes at half of it, or
 * somewhat above.
 */
export function dirtyLimitBytes(
  read: ReadFile = readProcFile,
  residentBytes: number = Deno.memoryUsage().rss,
): number {
  const availableKib = /^MemAvailable:\s+(\d+)/m.exec(read("/proc/meminfo") ?? "")?.[1];
  const percent = readNumber(read, "/proc/sys/vm/dirty_ratio");
  if (availableKib === undefined || percent === null) return DEFAULT_LIMIT_BYTES;
  const available = Math.max(1, Number(availableKib) * 1024);
  const systemLimit = readNumber(read, "/proc/sys/vm/dirty_bytes") || available * percent / 100;
  const cgroupAvailable = Math.max(0, cgroupMemoryLimit(read) - residentBytes);
  return Math.floor(systemLimit * Math.min(1, cgroupAvailable / available));
}

/** Returns the bytes that the machine is writing or has yet to write, or infinity if unknown. */
export function dirtyBytes(read: ReadFile = readProcFile): number {
  const found = /^Dirty:\s+(\d+) kB\nWriteback:\s+(\d+)/m.exec(read("/proc/meminfo") ?? "");
  return found === null ? Infinity : (Number(found[1]) + Number(found[2])) * 1024;
}
