/** Verifies the segments and snapshots of an open metadata log, reading off the event loop. */
import { dropFromPageCache } from "../../lib/fs/drop_cache.ts";
import { errorCodeOf, type FileSystem } from "../../lib/fs/files.ts";
import { BatchView, CorruptBatchError, LOG_OVERHEAD_BYTES } from "../../protocol/records/batch.ts";
import { batchesOf } from "../../protocol/records/read.ts";
import { isUnreadable } from "../../storage/checked_file.ts";
import { IndexCheck, scrubSmallFiles } from "./scrub_derived.ts";
import type { FileDamage } from "../log/log_health.ts";
import type { LogLayout } from "../log/raft_log.ts";
import { isSnapshotFooter, snapshotPath } from "../log/snapshot.ts";
import { verifyBatch } from "../log/verified_read.ts";

/** The event loop verifies this many bytes at a time, unless a batch is larger. */
const CHUNK_BYTES = 256 * 1024;

/** The end of a file stays in the page cache, or the next append would wait for the disk. */
const CACHED_TAIL_BYTES = 4096;

export interface ScrubDisk {
  readonly files: FileSystem;
  /** Whether to evict each chunk before it is read, because the page cache hides a bad sector. */
  readonly bypassesCache: boolean;
}

/** Passes batches to `isLast` until it returns true. Throws `CorruptBatchError` if the file ends first. */
async function scan(
  { files, bypassesCache }: ScrubDisk,
  path: string,
  isLast: (batch: BatchView, position: number) => boolean,
): Promise<void> {
  // The log's own handle would still read a file that was deleted or replaced.
  const file = files.openRead(path);
  try {
    const size = file.size();
    let buffer = new Uint8Array(Math.min(CHUNK_BYTES, size));
    for (let position = 0;;) {
      const evicted = Math.min(buffer.length, size - CACHED_TAIL_BYTES - position);
      if (bypassesCache && evicted > 0) dropFromPageCache(file, position, evicted);
      const bytes = buffer.subarray(0, await file.readInBackground(buffer, position));
      const start = position;
      for (const batch of batchesOf(bytes)) {
        if (isLast(batch, position)) return;
        position += batch.size;
      }
      if (position > start) continue;
      const needed = bytes.length < LOG_OVERHEAD_BYTES ? 0 : new BatchView(bytes).size;
      if (needed <= buffer.length || position + needed > size) {
        throw new CorruptBatchError(`the batch at byte ${position} is missing or incomplete`);
      }
      buffer = new Uint8Array(needed);
    }
  } finally {
    file.close();
  }
}

async function check(
  disk: ScrubDisk,
  path: string,
  isLast: (batch: BatchView, position: number) => boolean,
): Promise<FileDamage | null> {
  try {
    await scan(disk, path, isLast);
    return null;
  } catch (error) {
    const isDamage = error instanceof CorruptBatchError || isUnreadable(error) ||
      errorCodeOf(error) === "ENOENT";
    if (!isDamage) throw error;
    return { path, reason: (error as Error).message };
  }
}

/** Returns the first damage. It is meaningless if files were truncated or deleted in the meantime. */
export async function scrubFiles(
  disk: ScrubDisk,
  directory: string,
  { segments, snapshots, epochs }: LogLayout,
): Promise<FileDamage | null> {
  const { files } = disk;
  const missing = segments.flatMap(({ paths }) => paths).find((path) => !files.exists(path));
  if (missing !== undefined) return { path: missing, reason: "the file is missing" };
  for (const id of snapshots) {
    const damage = await check(disk, snapshotPath(directory, id), (batch) => {
      verifyBatch(batch, batch.baseOffset, []);
      return isSnapshotFooter(batch, id);
    });
    if (damage !== null) return damage;
  }
  for (const segment of segments) {
    const { paths: [path], baseOffset, endOffset } = segment;
    if (endOffset <= baseOffset) continue;
    const indexes = await IndexCheck.load(files, segment);
    let offset = baseOffset;
    const damage = await check(disk, path, (batch, position) => {
      verifyBatch(batch, offset, epochs);
      for (const index of indexes) index.onBatch(batch, position);
      offset = batch.nextOffset;
      return offset >= endOffset;
    }) ?? indexes[0].damage ?? indexes[1].damage;
    if (damage !== null) return damage;
  }
  return await scrubSmallFiles(files, directory);
}
