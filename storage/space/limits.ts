/** The thresholds of a disk, which follow from its size (docs/operate/disk-space.md). */

const MIB = 1024 * 1024;

/** The usual unit of allocation. */
export const BLOCK_BYTES = 4096;

/** The reserve is 0.1% of a disk within these bounds, but at most an eighth of the disk. */
const RESERVE_BYTES_MIN = 256 * MIB;
const RESERVE_BYTES_MAX = 8192 * MIB;
const RESERVE_SHARE = 1 / 1000;
const RESERVE_SHARE_MAX = 1 / 8;

const RESERVE_INODES_MAX = 4096;
const BALLAST_BYTES_MAX = 16 * MIB;

/** The share of a disk that one segment, or the ballast, may take. */
export const FILE_SHARE_MAX = 1 / 16;

/** The reserve of a temporary broker, which must work on a nearly full development machine. */
export const TEMPORARY_RESERVE_BYTES = 2 * MIB;

/** The free space below which produce requests are rejected. `configured` is -1 for the default. */
export function reserveBytesOf(totalBytes: number, configured: number): number {
  if (configured >= 0) return configured;
  const scaled = Math.min(
    Math.max(RESERVE_BYTES_MIN, totalBytes * RESERVE_SHARE),
    RESERVE_BYTES_MAX,
  );
  return Math.floor(Math.min(scaled, totalBytes * RESERVE_SHARE_MAX));
}

export function reserveInodesOf(totalInodes: number): number {
  return Math.floor(Math.min(RESERVE_INODES_MAX, totalInodes * RESERVE_SHARE_MAX));
}

export function ballastBytesOf(totalBytes: number, reserveBytes: number): number {
  return roundUpToBlocks(
    Math.min(reserveBytes / 2, totalBytes * FILE_SHARE_MAX, BALLAST_BYTES_MAX),
  );
}

export function roundUpToBlocks(bytes: number): number {
  return Math.ceil(bytes / BLOCK_BYTES) * BLOCK_BYTES;
}
