/**
 * Fits the JavaScript heap to the memory limit of a container or a systemd unit. The runtime sizes
 * the heap for the whole machine, so the kernel would kill the process before it collects garbage.
 */
import process from "node:process";
import { cgroupMemoryLimit } from "./cgroup_memory.ts";
import { linuxLibc } from "./libc.ts";
import { ownExecutable } from "./own_executable.ts";
import { readProcFile } from "./proc_file.ts";

const MIB = 1024 * 1024;

/** The rest of the memory is for buffers, workers and child processes. */
const HEAP_SHARE = 1 / 2;

/** The runtime's default limit is at most this large. */
const DEFAULT_HEAP_BYTES_MAX = 4096 * MIB;

const HEAP_FLAG = /--max[-_](old[-_]space|heap)[-_]size/;

/** The module is loaded on first use, to keep it out of the start time. */
function runtimeHeapLimit(): number {
  return process.getBuiltinModule("node:v8").getHeapStatistics().heap_size_limit;
}

let limitBytes: number | undefined;

/** Returns how large the heap can grow before the runtime or the kernel kills the process. */
export function heapLimitBytes(): number {
  return limitBytes ??= Math.min(runtimeHeapLimit(), cgroupMemoryLimit());
}

/** How this process was started. */
export interface Invocation {
  readonly commandLine: string;
  readonly environment: Readonly<Record<string, string>>;
  /** The V8 flags of a compiled executable are fixed, so it ignores `DENO_V8_FLAGS`. */
  readonly isCompiled: boolean;
}

/** Returns the variables that limit the heap, or null if its size has already been chosen. */
export function heapVariables(
  heapBytes: number,
  { commandLine, environment, isCompiled }: Invocation,
): Record<string, string> | null {
  // This makes the runtime read the limit of its own cgroup, but not that of a parent cgroup.
  const useCgroups = { DENO_USE_CGROUPS: "1" };
  if (isCompiled) return environment.DENO_USE_CGROUPS === undefined ? useCgroups : null;
  const v8Flags = environment.DENO_V8_FLAGS ?? "";
  if (HEAP_FLAG.test(commandLine) || HEAP_FLAG.test(v8Flags)) return null;
  const flag = `--max-old-space-size=${Math.floor(heapBytes / MIB)}`;
  return { ...useCgroups, DENO_V8_FLAGS: v8Flags === "" ? flag : `${v8Flags},${flag}` };
}

/**
 * The heap's size is fixed once a program runs, so this executes the same command line again if the
 * heap is too large. The process ID stays. Call it before reading input or opening files. If the
 * exec fails, the process continues with its current heap.
 */
export function fitHeapToContainer(): void {
  const heapBytes = cgroupMemoryLimit() * HEAP_SHARE;
  if (heapBytes >= DEFAULT_HEAP_BYTES_MAX) return;
  const commandLine = readProcFile("/proc/self/cmdline");
  if (!commandLine?.endsWith("\0")) return;
  const variables = heapVariables(heapBytes, {
    commandLine,
    environment: Deno.env.toObject(),
    isCompiled: Deno.build.standalone,
  });
  if (variables === null || runtimeHeapLimit() <= heapBytes) return;
  for (const [name, value] of Object.entries(variables)) Deno.env.set(name, value);
  // One buffer holds the path and the arguments, so that the call keeps all of them alive.
  const strings = new TextEncoder().encode(`${ownExecutable()}\0${commandLine}`);
  const address = Deno.UnsafePointer.value(Deno.UnsafePointer.of(strings));
  const pointers = [...strings.keys()].filter((at) => strings[at - 1] === 0)
    .map((at) => address + BigInt(at));
  linuxLibc()!.execv(strings, new BigUint64Array([...pointers, 0n]));
}
