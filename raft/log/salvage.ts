/**
 * Finds the intact batches in damaged segments that continue a log. Two logs with a record of the
 * same epoch at the same offset are identical up to it (Raft, section 5.3), so the result is always
 * a prefix of some leader's log.
 */
import type { FileHandle, FileSystem } from "../../lib/fs/files.ts";
import { BATCH_HEADER_BYTES, BatchView } from "../../protocol/records/batch.ts";
import { isUnreadable } from "../../storage/checked_file.ts";
import { findBatchFrom } from "../../storage/recovery/find_batch.ts";
import { readAround, type UnreadablePages } from "../../storage/segment/bad_sectors.ts";
import type { BatchBytes } from "../../storage/segment/segment_scan.ts";
import type { LogEnd } from "../consensus/messages.ts";

const AS_ZEROS: UnreadablePages = { isUnreadable, fillByte: 0 };

export function endOf({ leaderEpoch: epoch, nextOffset: endOffset }: BatchView): LogEnd {
  return { epoch, endOffset };
}

/** The CRC does not cover a batch's epoch, but only a LeaderChange record can raise it. */
export function canFollowEpoch(epoch: number, { leaderEpoch, isControl }: BatchView): boolean {
  return leaderEpoch === epoch || (leaderEpoch > epoch && isControl);
}

/** Whether a batch ends where the log was last fsynced, but has another epoch. */
export function contradicts(batch: BatchView, syncedEnd: LogEnd | null): boolean {
  return batch.nextOffset === syncedEnd?.endOffset && batch.leaderEpoch !== syncedEnd.epoch;
}

function tryOpen(files: FileSystem, path: string): FileHandle | null {
  try {
    return files.openRead(path);
  } catch (error) {
    if (isUnreadable(error)) return null;
    throw error;
  }
}

/** Yields the header of each valid batch from a position on. Offsets must ascend from `nextOffset`. */
export function* findHeaders(
  bytes: BatchBytes,
  position: number,
  nextOffset: number | null,
): Generator<{ position: number; header: BatchView }> {
  for (;;) {
    const limits = { nextOffset: nextOffset ?? 0, offsetLimit: Infinity, onProgress() {} };
    const found = findBatchFrom(bytes, position, limits);
    if (found === null) return;
    const header = new BatchView(new Uint8Array(BATCH_HEADER_BYTES));
    bytes.readInto(header.bytes, found.position);
    yield { position: found.position, header };
    position = found.position + Math.max(BATCH_HEADER_BYTES, header.size);
    if (nextOffset !== null) nextOffset = header.nextOffset;
  }
}

/** Yields every batch that has a valid CRC, each in its own buffer. */
export function* validBatches(files: FileSystem, paths: readonly string[]): Generator<BatchView> {
  for (const path of paths) {
    const file = tryOpen(files, path);
    if (file === null) continue;
    try {
      const readInto = (target: Uint8Array, at: number): number =>
        readAround(file, target, at, AS_ZEROS);
      for (const { position, header } of findHeaders({ size: file.size(), readInto }, 0, null)) {
        const batch = new BatchView(new Uint8Array(Math.max(BATCH_HEADER_BYTES, header.size)));
        readInto(batch.bytes, position);
        // A failing sector may be readable only sometimes.
        if (batch.size === batch.bytes.length && batch.isValid) yield batch;
      }
    } finally {
      file.close();
    }
  }
}

/** A batch, and its neighbors in the damaged log if their offsets are contiguous with it. */
interface Candidate {
  readonly previous: BatchView | null;
  readonly batch: BatchView;
  readonly next: BatchView | null;
}

export function* withNeighbors(batches: Iterable<BatchView>): Generator<Candidate> {
  let previous: BatchView | null = null;
  let batch: BatchView | null = null;
  for (const next of batches) {
    const isContiguous: boolean = batch?.nextOffset === next.baseOffset;
    if (batch !== null) yield { previous, batch, next: isContiguous ? next : null };
    previous = isContiguous ? batch : null;
    batch = next;
  }
  if (batch !== null) yield { previous, batch, next: null };
}

export interface SalvageOptions {
  readonly files: FileSystem;
  readonly paths: readonly string[];
  /** The end of a snapshot that the damaged log is known to continue, or 0. */
  readonly snapshotOffset: number;
  readonly syncedEnd: LogEnd | null;
}

function continues(
  end: LogEnd,
  { previous, batch, next }: Candidate,
  options: SalvageOptions,
): boolean {
  if (batch.baseOffset !== end.endOffset || !canFollowEpoch(end.epoch, batch)) return false;
  if (contradicts(batch, options.syncedEnd)) return false;
  const isFirst = end.endOffset === options.snapshotOffset;
  // The CRC does not cover the base offset either, so something else must confirm it.
  const isLast = batch.nextOffset === options.syncedEnd?.endOffset;
  if (previous === null && next === null && !isLast && !(isFirst && batch.isControl)) return false;
  if (next !== null && batch.isControl && !canFollowEpoch(batch.leaderEpoch, next)) return false;
  return batch.leaderEpoch === end.epoch || previous?.leaderEpoch === end.epoch || isFirst;
}

/** Yields the batches that continue a log from `end`, up to the first offset that no file has. */
export function* salvage(end: LogEnd, options: SalvageOptions): Generator<BatchView> {
  // After an interrupted repair, the files overlap and are not in offset order.
  for (let start: LogEnd | null = null; start !== end;) {
    start = end;
    for (const candidate of withNeighbors(validBatches(options.files, options.paths))) {
      if (!continues(end, candidate, options)) continue;
      end = endOf(candidate.batch);
      yield candidate.batch;
    }
  }
}
