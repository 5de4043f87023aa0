/**
 * Completes a segment swap that a crash interrupted (`LogLoader` in Kafka; see
 * `LocalLog.replaceSegments` for the order of steps).
 *
 * A compacted segment is written as `.cleaned` and renamed to `.swap` when it is complete. It loses
 * that suffix once the segments it replaces are renamed to `.deleted`. So `.cleaned` files can be
 * discarded, and `.swap` files supersede the segments in their offset range.
 */
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { CLEANED_SUFFIX, DELETED_SUFFIX, LOG_SUFFIX, SWAP_SUFFIX } from "../segment/file_names.ts";

const TEMPORARY_SUFFIXES = [DELETED_SUFFIX, CLEANED_SUFFIX, ".tmp"];

/** Only Kafka and earlier versions delete these files, which they would not keep up to date. */
const RETAINED_SUFFIX = `.takhin${DELETED_SUFFIX}`;

function isTemporary(name: string): boolean {
  return TEMPORARY_SUFFIXES.some((each) => name.endsWith(each)) && !name.endsWith(RETAINED_SUFFIX);
}

/** Whether a file is a temporary or swap file that `completeSwaps` must handle. */
export function isLeftover(name: string): boolean {
  return name.endsWith(SWAP_SUFFIX) || isTemporary(name);
}

/** Returns the offset in a file name, or NaN if it has none. */
function offsetOf(name: string): number {
  return /^\d{20}\./.test(name) ? Number(name.slice(0, 20)) : NaN;
}

/**
 * Deletes temporary files from a partition directory and completes interrupted swaps.
 * `nextOffsetOf` returns the end offset of the `.swap` segment with the given base offset.
 */
export function completeSwaps(
  files: FileSystem,
  directory: string,
  nextOffsetOf: (baseOffset: number) => number,
  report: (message: string) => void,
): void {
  const names = files.list(directory).map(({ name }) => name);
  const cleaned = names.filter((name) => name.endsWith(CLEANED_SUFFIX)).map(offsetOf);
  // Files are renamed one at a time, so a swap has not started if `.cleaned` files remain.
  const isIncomplete = (name: string) => cleaned.some((offset) => offset <= offsetOf(name));
  const swaps = names.filter((name) => name.endsWith(SWAP_SUFFIX));
  // Delete incomplete swaps first, because they would look valid without the `.cleaned` files.
  for (const name of swaps.filter(isIncomplete)) files.remove(joinPath(directory, name));
  for (const name of names.filter(isTemporary)) files.remove(joinPath(directory, name));
  const valid = swaps.filter((name) => !isIncomplete(name));
  if (valid.length > 0) swapIn(files, directory, valid, nextOffsetOf, report);
}

function swapIn(
  files: FileSystem,
  directory: string,
  swaps: readonly string[],
  nextOffsetOf: (baseOffset: number) => number,
  report: (message: string) => void,
): void {
  const isLog = (name: string) => name.endsWith(LOG_SUFFIX + SWAP_SUFFIX);
  const logs = swaps.filter(isLog).sort();
  const offsets = logs.map(offsetOf);
  const first = Math.min(...offsets);
  const end = Math.max(...offsets.map(nextOffsetOf));
  for (const { name } of files.list(directory)) {
    const offset = offsetOf(name);
    const isReplaced = offset >= first && offset < end && !name.endsWith(SWAP_SUFFIX);
    if (isReplaced) files.remove(joinPath(directory, name));
  }
  // Rename the log files first, in order, so that a retry after another crash does not delete them.
  for (const name of [...logs, ...swaps.filter((name) => !isLog(name))]) {
    const path = joinPath(directory, name);
    files.rename(path, path.slice(0, -SWAP_SUFFIX.length));
  }
  report(`completed the interrupted swap of ${logs.length} compacted segment(s)`);
}
