/** The names of the files in a log's directory, as in Kafka's `LogFileUtils`. */
import { joinPath } from "../../lib/fs/files.ts";

export const LOG_SUFFIX = ".log";
export const INDEX_SUFFIX = ".index";
export const TIME_INDEX_SUFFIX = ".timeindex";
export const TXN_INDEX_SUFFIX = ".txnindex";
export const PRODUCER_SNAPSHOT_SUFFIX = ".snapshot";
export const DELETED_SUFFIX = ".deleted";
/** The suffixes of a segment that compaction is writing, and of one that is being swapped in. */
export const CLEANED_SUFFIX = ".cleaned";
export const SWAP_SUFFIX = ".swap";

/** Returns the file name for an offset, which is zero-padded to 20 digits. */
export function offsetFileName(offset: number, suffix: string): string {
  return String(offset).padStart(20, "0") + suffix;
}

const SUFFIXES = [LOG_SUFFIX, INDEX_SUFFIX, TIME_INDEX_SUFFIX, TXN_INDEX_SUFFIX];

/** Returns a segment's paths in the order of `SUFFIXES`. The transaction index may not exist. */
export function segmentPaths(directory: string, baseOffset: number, suffix = ""): string[] {
  return SUFFIXES.map((each) => joinPath(directory, offsetFileName(baseOffset, each + suffix)));
}

/** Returns the base offsets of the `.log` files in `names`, in ascending order. */
export function segmentBaseOffsets(names: Iterable<string>): number[] {
  return [...names]
    .filter((name) => /^\d{20}\.log$/.test(name))
    .map((name) => Number(name.slice(0, -LOG_SUFFIX.length)))
    .sort((a, b) => a - b);
}

/** Whether tiered storage has written this file in its cache, as a chunk or as a spooled upload. */
export function isCacheFileName(name: string): boolean {
  return /^(?:upload|\d{20}\.log)\.[\da-f]{16}\.tmp(?:\.|$)/.test(name);
}
