/**
 * Removes the corrupt data from a partition directory at the operator's request. Valid batches keep
 * their offsets, since a log may have gaps, as it does after compaction. The removed bytes are
 * saved next to the log, under names that Kafka and Takhin ignore.
 */
import type { Clock } from "../../lib/async/clock.ts";
import { type FileHandle, type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { LEADER_EPOCH_CHECKPOINT, writeLeaderEpochs } from "../text_formats.ts";
import { type Inventory, removeInventory } from "../integrity/inventory.ts";
import { padFile } from "../integrity/startup_check.ts";
import { readAround } from "../segment/bad_sectors.ts";
import { batchesInFile } from "../segment/batches_in_file.ts";
import { segmentPaths, SWAP_SUFFIX } from "../segment/file_names.ts";
import type { DamagedRange } from "../segment/segment_integrity.ts";
import { completeSwaps, isLeftover } from "../log/swap_recovery.ts";
import { readTransactionIndex } from "../segment/transaction_index.ts";
import { REPAIR_MARKERS, SAVED_FILE_PREFIX, savedRangeName } from "./corruption.ts";
import { corruptSegments, type InspectedSegment, type LogInspection } from "./inspect_log.ts";
import { COPY_BYTES, rewriteSegment } from "./rewrite_segment.ts";

/** Maximum number of zeros saved after the last nonzero byte. */
const TRAILING_ZEROS_MAX = 4096;

/** Completes any swap of compacted segments that a crash interrupted. */
export function finishSwaps(
  files: FileSystem,
  directory: string,
  report: (message: string) => void,
): void {
  if (!files.list(directory).some(({ name }) => isLeftover(name))) return;
  const nextOffsetOf = (baseOffset: number) => {
    const [path] = segmentPaths(directory, baseOffset, SWAP_SUFFIX);
    return batchesInFile(files, path).reduce((_, { batch }) => batch.nextOffset, baseOffset);
  };
  completeSwaps(files, directory, nextOffsetOf, report);
}

/**
 * Removes the corruption that an inspection found. Returns the paths of the files that it was saved
 * to.
 */
export function repairLog(
  files: FileSystem,
  clock: Clock,
  inspection: LogInspection,
): string[] {
  const { directory, inventory } = inspection;
  const saved: string[] = [];
  // The marker would have the log replicated again, which cannot succeed if no replica is intact.
  const mayExistElsewhere = ({ baseOffset }: InspectedSegment) =>
    inventory?.segments.find((each) => each.baseOffset === baseOffset)?.lost === undefined;
  if (corruptSegments(inspection).some(mayExistElsewhere)) {
    for (const marker of REPAIR_MARKERS) {
      files.writeFileAtomic(joinPath(directory, marker), new Uint8Array(0), true);
    }
  }
  // If this run is interrupted, the next one must find the same damage without the inventory.
  for (const { path, size } of corruptSegments(inspection)) padFile(files, path, size);
  removeInventory(files, directory);
  for (const segment of corruptSegments(inspection)) {
    saved.push(...saveCorruptRanges(files, directory, segment));
    const { baseOffset } = segment;
    rewriteSegment(files, {
      directory,
      baseOffset,
      omitted: segment.corrupt,
      transactions: readTransactionIndex(files, segmentPaths(directory, baseOffset)[3]),
      nowMs: clock.now(),
      onBatch() {},
    });
  }
  if (inventory !== null) resetTransactions(files, directory, inventory);
  for (const { name } of inspection.files) {
    if (!files.exists(joinPath(directory, name))) continue; // The inventory is already removed.
    const savedPath = unusedPath(files, joinPath(directory, SAVED_FILE_PREFIX + name));
    files.writeFileAtomic(savedPath, files.readFile(joinPath(directory, name)), true);
    saved.push(savedPath);
    if (name === LEADER_EPOCH_CHECKPOINT) {
      writeLeaderEpochs(files, joinPath(directory, name), inspection.epochs);
    } else files.remove(joinPath(directory, name)); // The next startup writes the topic ID again.
  }
  return saved;
}

/** Has the next startup rebuild the transaction indexes that depended on the removed batches. */
function resetTransactions(files: FileSystem, directory: string, { segments }: Inventory): void {
  for (const { baseOffset, needsTransactions } of segments) {
    if (!needsTransactions) continue;
    for (const path of segmentPaths(directory, baseOffset).slice(1)) files.remove(path);
  }
}

/** Returns `path`, with a numeric suffix if it already exists. */
function unusedPath(files: FileSystem, path: string): string {
  for (let i = 0;; i++) {
    const candidate = i === 0 ? path : `${path}-${i}`;
    if (!files.exists(candidate)) return candidate;
  }
}

/** Copies each corrupt range of a segment to a separate file. Ranges of only zeros are skipped. */
function saveCorruptRanges(
  files: FileSystem,
  directory: string,
  segment: InspectedSegment,
): string[] {
  const source = files.openRead(segment.path);
  try {
    return segment.corrupt.flatMap((range) => {
      const end = endWithoutZeros(source, range);
      if (end === range.position) return [];
      const path = unusedPath(
        files,
        joinPath(directory, savedRangeName(segment.baseOffset, range)),
      );
      const target = files.openWrite(path);
      try {
        copy(source, target, range.position, end);
        target.sync();
      } finally {
        target.close();
      }
      return [path];
    });
  } finally {
    source.close();
  }
}

/**
 * Returns the end of the part to save. A batch may end in some zeros, but a long run of them is
 * dropped.
 */
function endWithoutZeros(source: FileHandle, { position, end }: DamagedRange): number {
  const block = new Uint8Array(COPY_BYTES);
  for (let to = end; to > position;) {
    const from = Math.max(position, to - block.length);
    const part = block.subarray(0, readAround(source, block.subarray(0, to - from), from));
    const last = part.findLastIndex((byte) => byte !== 0);
    if (last >= 0) return Math.min(end, from + last + 1 + TRAILING_ZEROS_MAX);
    to = from;
  }
  return position;
}

function copy(source: FileHandle, target: FileHandle, from: number, to: number): void {
  const block = new Uint8Array(COPY_BYTES);
  for (let at = from; at < to;) {
    const length = readAround(source, block.subarray(0, Math.min(block.length, to - at)), at);
    target.writeAt(block.subarray(0, length), at - from);
    at += length;
  }
}
