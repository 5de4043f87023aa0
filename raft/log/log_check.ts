/**
 * Validates the metadata log's segments before the log is opened. Opening truncates a log at its
 * first incomplete or invalid batch, which is correct after a crash. But if valid batches follow,
 * the cause is corruption (except as described in `torn_tail.ts`). Truncating would then drop
 * committed metadata, so the log must be repaired.
 *
 * Unlike a topic's log, the metadata log has no gaps: every offset belongs to a batch.
 */
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import {
  BATCH_HEADER_BYTES,
  BatchView,
  CorruptBatchError,
  MAGIC_V2,
} from "../../protocol/records/batch.ts";
import { MalformedFileError } from "../../storage/text_formats.ts";
import { findBatchFrom } from "../../storage/recovery/find_batch.ts";
import {
  LOG_SUFFIX,
  offsetFileName,
  segmentBaseOffsets,
} from "../../storage/segment/file_names.ts";
import { scanBatches } from "../../storage/segment/segment_scan.ts";
import { isTornTail } from "./torn_tail.ts";

export interface CheckedLog {
  /** The offset after the last valid batch, or null if there are no segments. */
  readonly endOffset: number | null;
  /** The base offsets of segments past the log end, which contain no usable records. */
  readonly unusableSegments: readonly number[];
  /** The position at which to truncate if a power failure left a hole that valid batches follow. */
  readonly tornTail: { readonly path: string; readonly position: number } | null;
}

/** Returns the base offsets of a log's segments in ascending order. */
export function segmentOffsets(files: FileSystem, directory: string): number[] {
  return segmentBaseOffsets(files.list(directory).map(({ name }) => name));
}

export interface CheckOptions {
  /** Called for each batch up to the log end. */
  readonly onBatch?: (batch: BatchView, path: string) => void;
  /** The log was fsynced up to this offset, if that is known. */
  readonly syncedOffset?: number;
}

/** Throws `MalformedFileError` if a valid batch follows corrupt or missing data. */
export function checkLog(
  files: FileSystem,
  directory: string,
  options: CheckOptions = {},
): CheckedLog {
  const bases = segmentOffsets(files, directory);
  if (bases.length === 0) return { endOffset: null, unusableSegments: [], tornTail: null };
  const pathOf = (base: number) => joinPath(directory, offsetFileName(base, LOG_SUFFIX));
  let nextOffset = bases[0];
  for (const [i, base] of bases.entries()) {
    const rest = bases.slice(i);
    const end = base === nextOffset ? checkSegment(files, pathOf(base), nextOffset, options) : null;
    if (end?.isIntact) {
      nextOffset = end.nextOffset;
      continue;
    }
    const corruption = { path: pathOf(base), position: end?.position ?? 0 };
    nextOffset = end?.nextOffset ?? nextOffset;
    for (const [k, later] of rest.entries()) {
      const found = findBatch(files, pathOf(later), k === 0 ? corruption.position : 0, nextOffset);
      if (found === null) continue;
      const isTorn = isTornTail(files, rest.map(pathOf), { ...corruption, nextOffset }, {
        syncedOffset: options.syncedOffset,
        isAtSegmentEnd: end === null || k > 0,
      });
      if (!isTorn) throw corruptionError(corruption, nextOffset, found, pathOf(later));
      if (end === null) break;
      return { endOffset: nextOffset, unusableSegments: rest.slice(1), tornTail: corruption };
    }
    // Opening the log truncates its last segment, but does not remove segments after a gap.
    return {
      endOffset: nextOffset,
      unusableSegments: end === null ? rest : rest.slice(1),
      tornTail: null,
    };
  }
  return { endOffset: nextOffset, unusableSegments: [], tornTail: null };
}

function corruptionError(
  { path, position }: { path: string; position: number },
  nextOffset: number,
  found: number,
  validBatchPath: string,
): MalformedFileError {
  const problem = found > nextOffset && position === 0 && path === validBatchPath
    ? `Offsets ${nextOffset} to ${found - 1} of the metadata log are missing before ${path}`
    : `${path} is corrupt at byte ${position}, where offset ${nextOffset} should start, but a ` +
      `valid batch at offset ${found} follows in ${validBatchPath}`;
  return new MalformedFileError(problem);
}

interface SegmentEnd {
  readonly position: number;
  readonly nextOffset: number;
  /** Whether the segment is valid to its end. */
  readonly isIntact: boolean;
}

/** Reads a segment up to the first batch that is incomplete or invalid. */
function checkSegment(
  files: FileSystem,
  path: string,
  baseOffset: number,
  { onBatch }: CheckOptions,
): SegmentEnd {
  const file = files.openRead(path);
  const size = file.size();
  let position = 0;
  let nextOffset = baseOffset;
  try {
    const bytes = { size, readInto: file.readAt.bind(file) };
    for (const { batch, position: at } of scanBatches(bytes, 0)) {
      if (!isValidBatch(batch)) break;
      // The CRC does not cover the base offset, and no crash changes only that.
      if (batch.baseOffset !== nextOffset) {
        throw new MalformedFileError(
          `${path} has a valid batch at offset ${batch.baseOffset} where offset ${nextOffset} should start`,
        );
      }
      onBatch?.(batch, path);
      position = at + batch.size;
      nextOffset = batch.nextOffset;
    }
  } catch (error) {
    if (!(error instanceof CorruptBatchError)) throw error; // The valid part ends here.
  } finally {
    file.close();
  }
  return { position, nextOffset, isIntact: position === size };
}

function isValidBatch(batch: BatchView): boolean {
  return batch.size >= BATCH_HEADER_BYTES && batch.magic === MAGIC_V2 && batch.isValid;
}

/**
 * Returns the base offset of the first valid batch at or after both `position` and `nextOffset`, or
 * null.
 */
function findBatch(
  files: FileSystem,
  path: string,
  position: number,
  nextOffset: number,
): number | null {
  const file = files.openRead(path);
  try {
    const bytes = { size: file.size(), readInto: file.readAt.bind(file) };
    const limits = { nextOffset, offsetLimit: Infinity, onProgress() {} };
    return findBatchFrom(bytes, position, limits)?.baseOffset ?? null;
  } finally {
    file.close();
  }
}
