/** Reads and writes files in `/proc`, which the runtime blocks without `--allow-all`. */
import { concatenate } from "../bytes.ts";
import { libc, linuxLibc } from "./libc.ts";

/** The size of one read, and the limit per file. */
const READ_BYTES = 4096;
export const READ_BYTES_MAX = 256 * 1024;
const READ_ONLY = 0;
const WRITE_ONLY = 1;

/** `statx(2)` arguments, the size of `struct statx`, and the offset of `stx_size` in it. */
const AT_FDCWD = -100;
const STATX_SIZE = 0x200;
const STATX_BYTES = 256;
const SIZE_OFFSET = 40;

const encoder = new TextEncoder();

export type ReadFile = (path: string) => string | null;

/** Reads a file, up to the limit. Returns null if it cannot be read or the OS is not Linux. */
export function readProcFile(path: string): string | null {
  const linux = linuxLibc();
  const file = linux?.open(encoder.encode(`${path}\0`), READ_ONLY) ?? -1;
  if (linux === null || file < 0) return null;
  const chunks: Uint8Array[] = [];
  let length: number;
  do {
    const bytes = new Uint8Array(READ_BYTES);
    length = Number(linux.read(file, bytes, BigInt(READ_BYTES)));
    if (length > 0) chunks.push(bytes.subarray(0, length));
  } while (length > 0 && chunks.length * READ_BYTES < READ_BYTES_MAX);
  libc()!.close(file);
  return length < 0 ? null : new TextDecoder().decode(concatenate(chunks));
}

/** Returns null if the file is missing or holds no number, such as the limit `max`. */
export function readNumber(read: ReadFile, path: string): number | null {
  const value = Number.parseInt(read(path) ?? "");
  return Number.isNaN(value) ? null : value;
}

/** Writes a short text to a file. Returns false if that fails or the OS is not Linux. */
export function writeProcFile(path: string, text: string): boolean {
  const linux = linuxLibc();
  const file = linux?.open(encoder.encode(`${path}\0`), WRITE_ONLY) ?? -1;
  if (linux === null || file < 0) return false;
  const bytes = encoder.encode(text);
  const length = Number(linux.write(file, bytes, BigInt(bytes.length)));
  libc()!.close(file);
  return length === bytes.length;
}

/** Returns the size that the OS reports for a file or directory, or null if it is unavailable. */
export function procFileSize(path: string): number | null {
  const result = new Uint8Array(STATX_BYTES);
  const statx = linuxLibc()?.statx;
  if (!statx || statx(AT_FDCWD, encoder.encode(`${path}\0`), 0, STATX_SIZE, result) !== 0) {
    return null;
  }
  return Number(new DataView(result.buffer).getBigUint64(SIZE_OFFSET, true));
}

/**
 * Returns the directories of this process's cgroup (v1 or v2) and its ancestors. Some may not exist: a container usually has its
 * own cgroup at the mount point, whatever path it is listed under.
 */
export function cgroupDirectories(controller: "cpu" | "memory", read = readProcFile): string[] {
  const groups = read("/proc/self/cgroup") ?? "";
  const line = new RegExp(`^\\d+:(?:[^:\\n]*,)?${controller}(?:,[^:\\n]*)?:(.*)$`, "m");
  const version1 = line.exec(groups)?.[1];
  const mount = version1 === undefined ? "/sys/fs/cgroup" : `/sys/fs/cgroup/${controller}`;
  const path = version1 ?? /^0::(.*)$/m.exec(groups)?.[1] ?? "";
  const parts = [mount, ...path.split("/").filter(Boolean)];
  return parts.map((_, depth) => parts.slice(0, depth + 1).join("/"));
}
