/** Evicts clean pages of a file, so that a background scan does not displace useful ones. */
import { linuxLibc } from "../os/libc.ts";
import type { FileHandle } from "./files.ts";

const POSIX_FADV_DONTNEED = 4;

/** It is only advice, and has no effect outside Linux. */
export function dropFromPageCache(file: FileHandle, position: number, length: number): void {
  const { descriptor } = file;
  if (descriptor === null || length === 0) return;
  linuxLibc()?.posix_fadvise(descriptor, BigInt(position), BigInt(length), POSIX_FADV_DONTNEED);
}
