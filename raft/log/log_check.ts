/**
 * The check of the metadata log's files before it is opened. Opening cuts a log before the first batch
 * that is not whole and right, which is what a crash leaves at its end. Where right ones follow, it is
 * no crash that did the damage, unless it looks like one (`torn_tail.ts`), and cutting would take away
 * decisions that were committed: the operator has to know.
 *
 * Unlike the log of a topic, this one has no gaps: every offset belongs to a batch.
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
import { LOG_SUFFIX, offsetFileName } from "../../storage/segment/file_names.ts";
import { scanBatches } from "../../storage/segment/segment_scan.ts";
import { isLostEnd } from "./torn_tail.ts";

/** What the files hold. */
export interface CheckedLog {
  /** The offset after the last batch that is right; null where there are no segments. */
  readonly endOffset: number | null;
  /** Base offsets of segments behind the end: they hold nothing that counts. */
  readonly void: readonly number[];
  /** Where right batches follow the end that a power loss has cut off: there the file is to end. */
  readonly lostEnd: { readonly path: string; readonly position: number } | null;
}

/** The base offsets of a log's segments, ascending. */
export function segmentOffsets(files: FileSystem, directory: string): number[] {
  return files.list(directory)
    .filter(({ name }) => /^\d{20}\.log$/.test(name))
    .map(({ name }) => Number(name.slice(0, -LOG_SUFFIX.length)))
    .sort((a, b) => a - b);
}

/**
 * Checks the segments from the one on that `fromOffset` lies in.
 * Throws `MalformedFileError`, with the remedy, where something right follows what is not.
 */
export function checkLog(files: FileSystem, directory: string, fromOffset: number): CheckedLog {
  const all = segmentOffsets(files, directory);
  if (all.length === 0) return { endOffset: null, void: [], lostEnd: null };
  const first = Math.max(0, all.findLastIndex((base) => base <= fromOffset));
  const bases = all.slice(first);
  const pathOf = (base: number) => joinPath(directory, offsetFileName(base, LOG_SUFFIX));
  let nextOffset = bases[0];
  for (const [i, base] of bases.entries()) {
    const rest = bases.slice(i);
    const end = base === nextOffset ? checkSegment(files, pathOf(base), nextOffset) : null;
    if (end?.isWhole) {
      nextOffset = end.nextOffset;
      continue;
    }
    const damage = { path: pathOf(base), position: end?.position ?? 0 };
    nextOffset = end?.nextOffset ?? nextOffset;
    for (const [k, later] of rest.entries()) {
      const found = findBatch(files, pathOf(later), k === 0 ? damage.position : 0, nextOffset);
      if (found === null) continue;
      const isLost = end !== null && isLostEnd(files, rest.map(pathOf), end);
      if (!isLost) throw damaged(damage, nextOffset, found, pathOf(later));
      return { endOffset: nextOffset, void: rest.slice(1), lostEnd: damage };
    }
    // The segment that ends the log is cut when it is opened; what lies behind a gap is not.
    return { endOffset: nextOffset, void: end === null ? rest : rest.slice(1), lostEnd: null };
  }
  return { endOffset: nextOffset, void: [], lostEnd: null };
}

function damaged(
  { path, position }: { path: string; position: number },
  nextOffset: number,
  found: number,
  foundIn: string,
): MalformedFileError {
  const what = found > nextOffset && position === 0 && path === foundIn
    ? `Offsets ${nextOffset} to ${found - 1} of the metadata log are missing before ${path}`
    : `${path} is damaged at byte ${position}, where offset ${nextOffset} must begin, and the ` +
      `metadata log goes on after it: offset ${found} is whole, in ${foundIn}`;
  return new MalformedFileError(
    `${what}. Restore the file from a copy. To give up every decision from offset ${nextOffset} ` +
      `on instead, cut this file to ${position} bytes and remove the segments with larger offsets`,
  );
}

interface SegmentEnd {
  readonly position: number;
  readonly nextOffset: number;
  /** Whether nothing follows. */
  readonly isWhole: boolean;
}

/** Reads a segment up to the first batch that is not whole, right and next. */
function checkSegment(files: FileSystem, path: string, baseOffset: number): SegmentEnd {
  const file = files.openRead(path);
  const size = file.size();
  let position = 0;
  let nextOffset = baseOffset;
  try {
    const bytes = { size, readInto: file.readAt.bind(file) };
    for (const { batch, position: at } of scanBatches(bytes, 0)) {
      if (!isRight(batch) || batch.baseOffset !== nextOffset) break;
      position = at + batch.size;
      nextOffset = batch.nextOffset;
    }
  } catch (error) {
    if (!(error instanceof CorruptBatchError)) throw error; // It ends what is right of the segment.
  } finally {
    file.close();
  }
  return { position, nextOffset, isWhole: position === size };
}

function isRight(batch: BatchView): boolean {
  return batch.size >= BATCH_HEADER_BYTES && batch.magic === MAGIC_V2 && batch.isValid;
}

/** The base offset of the first right batch from `position` on with offsets from `nextOffset` on. */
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
