/** What Linux's calls guarantee on each type of file system. */
import { linuxLibc } from "../os/libc.ts";

/** The size of `struct statfs` is at most this. Its first field is the file system type. */
const STATFS_BYTES = 256;

const EXT4 = 0xef53;
const XFS = 0x58465342;
const BTRFS = 0x9123683e;
const OVERLAYFS = 0x794c7630;
const ZFS = 0x2fc12fc1;

/** Returns null if the type is unknown. */
function fileSystemType(descriptor: number): number | null {
  const status = new Uint32Array(STATFS_BYTES / Uint32Array.BYTES_PER_ELEMENT);
  return linuxLibc()?.fstatfs(descriptor, status) === 0 ? status[0] : null;
}

/** On overlayfs and ZFS, `sync_file_range(2)` succeeds, but writes nothing. */
export function hasRangeWriteback(descriptor: number): boolean {
  const type = fileSystemType(descriptor);
  return type !== null && type !== OVERLAYFS && type !== ZFS;
}

/** Elsewhere, `syncfs(2)` may not reach the server of a FUSE mount, or may hide a write error. */
export function hasDurableSyncfs(descriptor: number): boolean {
  const type = fileSystemType(descriptor);
  return type === EXT4 || type === XFS || type === BTRFS;
}
