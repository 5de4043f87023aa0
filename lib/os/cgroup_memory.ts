/** Reads the memory limits of this process's cgroup (v1 or v2) and its ancestors, and what counts against them. */
import { sumOf } from "../collections/sum.ts";
import { cgroupDirectories, type ReadFile, readNumber, readProcFile } from "./proc_file.ts";

/** Version 1 reports a missing limit as almost 2^63. */
const UNLIMITED_BYTES = 2 ** 62;

/** Bounds the time that one listing takes. */
const PROCESSES_MAX = 256;

export interface CgroupMemory {
  readonly limitBytes: number;
  /** The memory that the kernel cannot reclaim without swap. It excludes the page cache. */
  readonly usedBytes: number;
}

/** `memory.high` is a limit too, because the kernel stalls every process of a cgroup that stays above it. */
function limitOf(directory: string, read: ReadFile): number {
  const limits = ["max", "high", "limit_in_bytes"]
    .map((name) => readNumber(read, `${directory}/memory.${name}`) ?? Infinity);
  return Math.min(...limits.filter((bytes) => bytes < UNLIMITED_BYTES));
}

/** Returns the lowest memory limit of this process's cgroup and its ancestors, or Infinity. */
export function cgroupMemoryLimit(read: ReadFile = readProcFile): number {
  return Math.min(...cgroupDirectories("memory", read).map((path) => limitOf(path, read)));
}

/** Parses `memory.stat`. Returns null if it has neither version's fields. */
function unreclaimableBytes(stat: string): number | null {
  const field = (name: string) => new RegExp(`^${name} (\\d+)`, "m").exec(stat)?.[1];
  const total = (...names: string[]) => sumOf(names, (name) => Number(field(name) ?? 0));
  // Version 1 does not separate the kernel's own memory from its caches, so neither is counted.
  if (field("total_rss") !== undefined) return total("total_rss", "total_shmem");
  if (field("anon") === undefined) return null;
  // Linux 5.18 added the field "kernel".
  const kernelBytes = field("kernel") === undefined
    ? total("kernel_stack", "pagetables", "percpu", "slab_unreclaimable")
    : total("kernel") - total("slab_reclaimable");
  return total("anon", "shmem", "sock") + kernelBytes;
}

/** Reads a file of the innermost cgroup that has it. */
function readOwn(name: string, read: ReadFile): string {
  for (const directory of cgroupDirectories("memory", read).reverse()) {
    const text = read(`${directory}/${name}`);
    if (text !== null) return text;
  }
  return "";
}

/**
 * Returns the lowest limit and the usage of this process's own cgroup, or null without a limit. The rest of an
 * ancestor is not counted, because unrelated programs can keep a systemd slice at its limit indefinitely.
 */
export function cgroupMemory(read: ReadFile = readProcFile): CgroupMemory | null {
  const limitBytes = cgroupMemoryLimit(read);
  if (limitBytes === Infinity) return null;
  const usedBytes = unreclaimableBytes(readOwn("memory.stat", read));
  return usedBytes === null ? null : { limitBytes, usedBytes };
}

export function freeBytes({ limitBytes, usedBytes }: CgroupMemory): number {
  return limitBytes - usedBytes;
}

/** Returns the IDs of the processes in this process's own cgroup. */
export function cgroupProcesses(read: ReadFile = readProcFile): number[] {
  const pids = readOwn("cgroup.procs", read).match(/\d+/g) ?? [];
  return pids.slice(-PROCESSES_MAX).map(Number);
}
