/** The names of the files in a log's directory, as in Kafka's `LogFileUtils`. */
import { joinPath } from "../../lib/fs/files.ts";

export const LOG_SUFFIX = ".log";
export const INDEX_SUFFIX = ".index";
export const TIME_INDEX_SUFFIX = ".timeindex";
export const TXN_INDEX_SUFFIX = ".txnindex";
export const PRODUCER_SNAPSHOT_SUFFIX = ".snapshot";
export const DELETED_SUFFIX = ".deleted";
/** What compaction writes, and what is about to take the place of other segments. */
export const CLEANED_SUFFIX = ".cleaned";
export const SWAP_SUFFIX = ".swap";

/** A file's name from the offset that it begins with: 20 digits (`LogFileUtils`). */
export function offsetFileName(offset: number, suffix: string): string {
  return String(offset).padStart(20, "0") + suffix;
}

/** What a segment's files are called: log, offset index, time index, transaction index. */
const SUFFIXES = [LOG_SUFFIX, INDEX_SUFFIX, TIME_INDEX_SUFFIX, TXN_INDEX_SUFFIX];

/** The files of a segment, in the order of `SUFFIXES`; the last one is often not there. */
export function segmentPaths(directory: string, baseOffset: number, suffix = ""): string[] {
  return SUFFIXES.map((each) => joinPath(directory, offsetFileName(baseOffset, each + suffix)));
}

/** The base offsets of the segments whose log files are among these, ascending. */
export function segmentBaseOffsets(names: Iterable<string>): number[] {
  return [...names]
    .filter((name) => /^\d{20}\.log$/.test(name))
    .map((name) => Number(name.slice(0, -LOG_SUFFIX.length)))
    .sort((a, b) => a - b);
}
