/** Writeback of a part of a file with Linux's `sync_file_range(2)`. */
import { linuxLibc } from "../os/libc.ts";
import { hasRangeWriteback } from "./file_system_type.ts";

const WAIT_BEFORE = 1;
const WRITE = 2;
const WAIT_AFTER = 4;

/** Whether `syncRange` works for this file. Some sandboxes reject the call. */
export function canSyncRange(descriptor: number): boolean {
  return hasRangeWriteback(descriptor) &&
    linuxLibc()!.probeSyncFileRange(descriptor, 0n, 0n, 0) === 0;
}

/**
 * Submits the range's dirty pages to the disk, off the event loop, and optionally waits until they
 * are written. Resolves to false on an I/O error. `length` must not be 0.
 */
export async function syncRange(
  descriptor: number,
  position: number,
  length: number,
  waits: boolean,
): Promise<boolean> {
  const flags = waits ? WAIT_BEFORE | WRITE | WAIT_AFTER : WRITE;
  const linux = linuxLibc()!;
  return await linux.sync_file_range(descriptor, BigInt(position), BigInt(length), flags) === 0;
}
