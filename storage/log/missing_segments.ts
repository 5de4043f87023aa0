/**
 * Handles index files without a log file, which are either leftovers or signs of a lost segment.
 */
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { MalformedFileError } from "../text_formats.ts";
import type { LogConfig } from "./log_config.ts";
import { LOG_SUFFIX, segmentBaseOffsets, segmentPaths } from "../segment/file_names.ts";
import { isLeftover } from "./swap_recovery.ts";

const INDEX_NAME = /^(\d{20})\.(?:index|timeindex|txnindex)$/;

interface CheckedLog {
  readonly directory: string;
  readonly config: LogConfig;
  readonly clean: boolean;
  readonly logStartOffset: number;
  readonly recoveryPoint: number;
}

/** The index files whose log file is missing, with their base offsets. */
function* orphanedIndexes(names: ReadonlySet<string>): Generator<[name: string, base: number]> {
  for (const name of names) {
    const base = INDEX_NAME.exec(name)?.[1];
    if (base !== undefined && !names.has(base + LOG_SUFFIX)) yield [name, Number(base)];
  }
}

export function removeOrphanedIndexes(
  files: FileSystem,
  directory: string,
  names: ReadonlySet<string>,
): void {
  for (const [name] of orphanedIndexes(names)) files.remove(joinPath(directory, name));
}

/**
 * Throws `MalformedFileError` if the indexes show that a segment before the last one was deleted or
 * emptied. Replicas compare only their ends, so they would not notice the gap, and followers would
 * adopt a later log start offset.
 */
export function requireSegments(
  files: FileSystem,
  names: ReadonlySet<string>,
  { directory, config, clean, logStartOffset, recoveryPoint }: CheckedLog,
): void {
  // A crash may have interrupted the deletion or the compaction of a segment.
  if (!clean && names.values().some(isLeftover)) return;
  const baseOffsets = segmentBaseOffsets(names);
  const lastBase = baseOffsets.at(-1) ?? 0;
  const fail = (baseOffset: number, problem: string): never => {
    throw new MalformedFileError(
      `${segmentPaths(directory, baseOffset)[0]} ${problem}; restore it, or delete its index ` +
        "files to accept the loss of its records",
    );
  };
  for (const [, base] of orphanedIndexes(names)) {
    if (base >= logStartOffset && base < lastBase) fail(base, "is missing");
  }
  if (config.compact) return; // Compaction can empty a segment.
  for (const base of baseOffsets.slice(0, -1)) {
    if (base < logStartOffset || (!clean && base >= recoveryPoint)) continue;
    const [log, , timeIndex] = segmentPaths(directory, base);
    if (files.status(log)?.size === 0 && files.status(timeIndex)?.size) fail(base, "is empty");
  }
}
