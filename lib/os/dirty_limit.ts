/** Computes how much unwritten file data Linux allows, as `domain_dirty_limits` in the kernel does. */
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
