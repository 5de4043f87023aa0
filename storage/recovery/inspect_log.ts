/** Scans a partition directory for corruption without modifying it. */
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import {
  type EpochEntry,
  LEADER_EPOCH_CHECKPOINT,
  MalformedFileError,
  PARTITION_METADATA,
  readLeaderEpochs,
  readPartitionMetadata,
} from "../text_formats.ts";
import { segmentBaseOffsets, segmentPaths } from "../segment/file_names.ts";
import type { BatchBytes } from "../segment/segment_scan.ts";
import { checkBatches, type FaultKind } from "./batch_check.ts";
import { findBatchAfter } from "./find_batch.ts";
import type { ValidRange } from "./rewrite_segment.ts";

/** A byte range of a segment that contains no valid batches. */
export interface CorruptRange {
  readonly kind: FaultKind;
  readonly position: number;
  readonly end: number;
  readonly firstOffset: number;
  /** Null if the number of affected records is unknown. */
  readonly lastOffset: number | null;
}

export interface InspectedSegment {
  readonly baseOffset: number;
  readonly path: string;
  readonly size: number;
  readonly batches: number;
  readonly valid: readonly ValidRange[];
  readonly corrupt: readonly CorruptRange[];
}

/** A malformed metadata file in the partition directory. */
export interface CorruptFile {
  readonly name: string;
  /** The error message, which includes the file's path. */
  readonly problem: string;
}

export interface LogInspection {
  readonly directory: string;
  readonly segments: readonly InspectedSegment[];
  readonly files: readonly CorruptFile[];
  /** The leader epochs of the valid batches, with their start offsets. */
  readonly epochs: readonly EpochEntry[];
}

/** Returns the segments that contain corruption. */
export function corruptSegments({ segments }: LogInspection): InspectedSegment[] {
  return segments.filter(({ corrupt }) => corrupt.length > 0);
}

/** Inspects all segments and metadata files in a partition directory. */
export function inspectLog(files: FileSystem, directory: string): LogInspection {
  const bases = segmentBaseOffsets(files.list(directory).map(({ name }) => name));
  const epochs: EpochEntry[] = [];
  const segments = bases.map((baseOffset, i) =>
    inspectSegment(files, directory, baseOffset, bases[i + 1], epochs)
  );
  return { directory, segments, epochs, files: corruptFiles(files, directory) };
}

function inspectSegment(
  files: FileSystem,
  directory: string,
  baseOffset: number,
  nextBase: number | undefined,
  epochs: EpochEntry[],
): InspectedSegment {
  const [path] = segmentPaths(directory, baseOffset);
  const file = files.openRead(path);
  try {
    const bytes = { size: file.size(), readInto: file.readAt.bind(file) };
    return { baseOffset, path, size: bytes.size, ...ranges(bytes, baseOffset, nextBase, epochs) };
  } finally {
    file.close();
  }
}

/**
 * Splits a segment into valid and corrupt ranges, and appends the leader epochs of valid batches to
 * `epochs`.
 */
function ranges(
  bytes: BatchBytes,
  baseOffset: number,
  nextBase: number | undefined,
  epochs: EpochEntry[],
): Pick<InspectedSegment, "batches" | "valid" | "corrupt"> {
  const offsetLimit = Math.min(nextBase ?? Infinity, baseOffset + 2 ** 31);
  const valid: ValidRange[] = [];
  const corrupt: CorruptRange[] = [];
  let batches = 0;
  for (let at = { position: 0, nextOffset: baseOffset, offsetLimit };;) {
    const newEpochs: (EpochEntry & { readonly position: number })[] = [];
    let lastPosition = -1;
    let latest = epochs.at(-1)?.epoch ?? -1;
    const { end, nextOffset, fault } = checkBatches(bytes, at, (batch, position) => {
      batches++;
      lastPosition = position;
      if (batch.leaderEpoch <= latest) return;
      latest = batch.leaderEpoch;
      newEpochs.push({ epoch: latest, startOffset: batch.baseOffset, position });
    });
    // The last visited batch may itself be the fault.
    if (lastPosition >= end) batches--;
    for (const { position, ...entry } of newEpochs) if (position < end) epochs.push(entry);
    if (end > at.position) valid.push({ from: at.position, to: end });
    if (fault === null) return { batches, valid, corrupt };
    const next = findBatchAfter(bytes, fault, { nextOffset, offsetLimit, onProgress() {} });
    const nextValidOffset = next?.baseOffset ?? nextBase;
    corrupt.push({
      kind: fault.kind,
      position: fault.position,
      end: next?.position ?? bytes.size,
      firstOffset: nextOffset,
      lastOffset: nextValidOffset === undefined || nextValidOffset <= nextOffset
        ? null
        : nextValidOffset - 1,
    });
    if (next === null) return { batches, valid, corrupt };
    at = { position: next.position, nextOffset, offsetLimit };
  }
}

function corruptFiles(files: FileSystem, directory: string): CorruptFile[] {
  const checks: [name: string, read: () => void][] = [
    [PARTITION_METADATA, () => readPartitionMetadata(files, directory)],
    [
      LEADER_EPOCH_CHECKPOINT,
      () => readLeaderEpochs(files, joinPath(directory, LEADER_EPOCH_CHECKPOINT)),
    ],
  ];
  return checks.flatMap(([name, read]) => {
    try {
      read();
      return [];
    } catch (error) {
      if (!(error instanceof MalformedFileError)) throw error;
      return [{ name, problem: error.message }];
    }
  });
}
