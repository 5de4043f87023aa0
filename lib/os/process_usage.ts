/** The resource usage of this process. Values that the OS does not report are null. */
import process from "node:process";
import { descriptorLimit } from "./descriptor_limit.ts";
import { procFileSize, readProcFile } from "./proc_file.ts";

/** The page size, which is the unit of `/proc/self/statm`. */
const PAGE_BYTES = 4096;

export interface ProcessUsage {
  readonly cpuSeconds: number;
  readonly residentBytes: number;
  readonly virtualBytes: number | null;
  /** Requires Linux 6.2 or later. */
  readonly openFiles: number | null;
  readonly openFilesMax: number;
  /** The process start time, as Unix time in seconds. */
  readonly startSeconds: number;
  /** Actual disk I/O, excluding page cache hits. */
  readonly diskReadBytes: number | null;
  readonly diskWrittenBytes: number | null;
}

/** Parses the number in a line of the form `name: number`. */
function parseNumberField(text: string | null, name: string): number | null {
  const found = new RegExp(`^${name}:\\s*(\\d+)`, "m").exec(text ?? "");
  return found === null ? null : Number(found[1]);
}

export function processUsage(): ProcessUsage {
  const { user, system } = process.cpuUsage();
  const pages = readProcFile("/proc/self/statm")?.split(" ")[0];
  const io = readProcFile("/proc/self/io");
  return {
    cpuSeconds: (user + system) / 1e6,
    residentBytes: Deno.memoryUsage().rss,
    virtualBytes: pages === undefined ? null : Number(pages) * PAGE_BYTES,
    openFiles: procFileSize("/proc/self/fd") || null,
    openFilesMax: descriptorLimit(),
    startSeconds: performance.timeOrigin / 1000,
    diskReadBytes: parseNumberField(io, "read_bytes"),
    diskWrittenBytes: parseNumberField(io, "write_bytes"),
  };
}

/** Returns the resident memory of another process, or null if the OS does not report it. */
export function residentBytesOf(pid: number): number | null {
  const kibibytes = parseNumberField(readProcFile(`/proc/${pid}/status`), "VmRSS");
  return kibibytes === null ? null : kibibytes * 1024;
}

/** Returns how long the main thread of a process has waited for a CPU, or null if the OS does not report it. */
export function cpuWaitMsOf(pid: number): number | null {
  const nanoseconds = readProcFile(`/proc/${pid}/schedstat`)?.split(" ")[1];
  return nanoseconds === undefined ? null : Number(nanoseconds) / 1e6;
}

/**
 * Returns the CPU time of the calling thread in milliseconds. Outside Linux, it is that of the
 * whole process.
 */
export function threadCpuMs(): number {
  const nanoseconds = readProcFile("/proc/thread-self/schedstat")?.split(" ")[0];
  if (nanoseconds !== undefined) return Number(nanoseconds) / 1e6;
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e3;
}
