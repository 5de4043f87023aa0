/** What this process uses of its machine. What a system does not tell is null. */
import process from "node:process";
import { descriptorLimit } from "./descriptor_limit.ts";
import { procFileSize, readProcFile } from "./proc_file.ts";

/** Pages of memory, as `/proc/self/statm` counts them, in bytes. */
const PAGE_BYTES = 4096;

export interface ProcessUse {
  readonly cpuSeconds: number;
  readonly residentBytes: number;
  readonly virtualBytes: number | null;
  /** Linux tells it from version 6.2 on. */
  readonly openFiles: number | null;
  readonly openFilesMax: number;
  /** When the process began, in seconds since 1970. */
  readonly startSeconds: number;
  /** What went to and came from storage devices, not from memory. */
  readonly diskReadBytes: number | null;
  readonly diskWrittenBytes: number | null;
}

/** A number that follows a name at the beginning of a line. */
function numberIn(text: string | null, name: string): number | null {
  const found = new RegExp(`^${name}:\\s*(\\d+)`, "m").exec(text ?? "");
  return found === null ? null : Number(found[1]);
}

export function processUse(): ProcessUse {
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
    diskReadBytes: numberIn(io, "read_bytes"),
    diskWrittenBytes: numberIn(io, "write_bytes"),
  };
}

/**
 * How long the processor has worked for this thread and its event loop, in milliseconds; elsewhere than
 * on Linux for the whole process.
 */
export function threadMs(): number {
  const nanoseconds = readProcFile("/proc/thread-self/schedstat")?.split(" ")[0];
  if (nanoseconds !== undefined) return Number(nanoseconds) / 1e6;
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e3;
}
