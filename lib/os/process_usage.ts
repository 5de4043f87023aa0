/** The resource usage of this process. Values that the OS does not report are null. */
import process from "node:process";
import { descriptorLimit } from "./descriptor_limit.ts";
import { linuxLibc } from "./libc.ts";
import { procFileSize, type ReadFile, readProcFile } from "./proc_file.ts";

/** The page size, which is the unit of `/proc/self/statm`. */
const PAGE_BYTES = 4096;

/** The resolution of `startRunningTime`. */
const TICK_MS = 500;
const CLOCK_MONOTONIC = 1;
const SIGEV_THREAD = 2n;
const SEMAPHORE_BYTES = 32n;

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

/**
 * Returns the memory of a process that no file backs, including what is swapped out. Unlike the resident size, it
 * omits the executable, which processes share. Returns 0 if the OS does not report it.
 */
export function anonymousBytesOf(pid: number, read: ReadFile = readProcFile): number {
  const status = read(`/proc/${pid}/status`);
  const kibibytes = (name: string) => parseNumberField(status, name) ?? 0;
  return (kibibytes("RssAnon") + kibibytes("RssShmem") + kibibytes("VmSwap")) * 1024;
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

/**
 * Starts measuring how long the process runs, even while its event loop is blocked. A POSIX timer
 * increments a semaphore from a thread of libc, which costs far less than a worker. The expirations
 * during a pause of the process or its machine count as one. Returns null if it is unsupported.
 */
export function startRunningTime() {
  const linux = linuxLibc();
  if (!linux?.timer_create) return null;
  // It is never freed, because a last notification may follow the timer's deletion.
  const semaphore = linux.malloc(SEMAPHORE_BYTES);
  if (semaphore === null || linux.sem_init!(semaphore, 0, 0) !== 0) return null;
  const addressOf = Deno.UnsafePointer.value;
  // A `struct sigevent` starts with the argument, the signal and notification type, and the function.
  const event = new BigUint64Array(8);
  event.set([addressOf(semaphore), SIGEV_THREAD << 32n, addressOf(linux.sem_post)]);
  const timer = new BigUint64Array(1);
  if (linux.timer_create(CLOCK_MONOTONIC, event, timer) !== 0) return null;
  const tickNs = BigInt(TICK_MS * 1e6);
  linux.timer_settime!(timer[0], 0, BigInt64Array.of(0n, tickNs, 0n, tickNs), 0n);
  const ticks = new Int32Array(new ArrayBuffer(4));
  const target = new Uint8Array(ticks.buffer);
  let isStopped = false;
  return {
    elapsedMs(): number {
      linux.sem_getvalue!(semaphore, target);
      return ticks[0] * TICK_MS;
    },
    cpuWaitMs: (): number => cpuWaitMsOf(process.pid) ?? 0,
    stop(): void {
      if (!isStopped) linux.timer_delete!(timer[0]);
      isStopped = true;
    },
  };
}
