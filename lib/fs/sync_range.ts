/** Writeback of a part of a file with Linux's `sync_file_range(2)`. */
import { linuxLibc } from "../os/libc.ts";

const WAIT_BEFORE = 1;
const WRITE = 2;
const WAIT_AFTER = 4;

/** The size of `struct statfs` is at most this. Its first field is the file system type. */
const STATFS_BYTES = 256;

/** On overlayfs and ZFS the call succeeds, but writes nothing. */
const UNSUPPORTED_FILE_SYSTEMS: ReadonlySet<number> = new Set([0x794c7630, 0x2fc12fc1]);

/** Whether `syncRange` works for this file. Some sandboxes reject the call. */
export function canSyncRange(descriptor: number): boolean {
  const linux = linuxLibc();
  const status = new Uint32Array(STATFS_BYTES / Uint32Array.BYTES_PER_ELEMENT);
  return linux !== null && linux.fstatfs(descriptor, status) === 0 &&
    !UNSUPPORTED_FILE_SYSTEMS.has(status[0]) &&
    linux.probeSyncFileRange(descriptor, 0n, 0n, 0) === 0;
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
