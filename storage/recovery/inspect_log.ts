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
import {
  type Inventory,
  inventoryBytes,
  inventoryName,
  readInventory,
} from "../integrity/inventory.ts";
import { findShortfalls, type Shortfall } from "../integrity/startup_check.ts";
import { readAround } from "../segment/bad_sectors.ts";
import { addToDigest, type DamagedRange } from "../segment/segment_integrity.ts";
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
  /** See `addToDigest`. */
  readonly digest: number;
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
  readonly inventory: Inventory | null;
}

/** Returns the segments that contain corruption. */
export function corruptSegments({ segments }: LogInspection): InspectedSegment[] {
  return segments.filter(({ corrupt }) => corrupt.length > 0);
}

/** Inspects all segments and metadata files in a partition directory. */
export function inspectLog(files: FileSystem, directory: string): LogInspection {
  const inventory = readInventory(files, directory);
  const shortfalls = inventory === null ? [] : findShortfalls(files, directory, inventory);
  const present = segmentBaseOffsets(files.list(directory).map(({ name }) => name));
  const bases = [...new Set([...present, ...shortfalls.map(({ baseOffset }) => baseOffset)])]
    .sort((a, b) => a - b);
  const epochs: EpochEntry[] = [];
  const problems = corruptFiles(files, directory);
  const segments = bases.map((baseOffset, i) => {
    const [path] = segmentPaths(directory, baseOffset);
    const shortfall = shortfalls.find((each) => each.baseOffset === baseOffset);
    const segment = withBytes(files, path, shortfall, (bytes) => ({
      baseOffset,
      path,
      size: bytes.size,
      ...ranges(bytes, baseOffset, bases[i + 1], epochs, inventory?.contiguousFrom),
    }));
    const entry = inventory?.segments.find((each) => each.baseOffset === baseOffset);
    // The file may have been restored, or be readable again, since the node reported it.
    const hasChanged = segment.digest !== (entry?.digest ?? segment.digest);
    const hidden = entry?.lost?.filter(({ isHidden }) => isHidden || hasChanged) ?? [];
    if (segment.corrupt.length > 0 || hidden.length === 0) return segment;
    if (!hidden[0].isUnlocated) return withDamage(segment, hidden);
    problems.push({
      name: inventoryName(inventoryBytes(inventory!)),
      problem: `${path}: all batches are valid, but an offset or leader epoch has changed, or ` +
        "the file is an older version; a repair keeps it as it is",
    });
    return segment;
  });
  return { directory, segments, epochs, inventory, files: problems };
}

/** Runs `inspect` on a segment file, whose missing end reads as zeros. */
function withBytes<T>(
  files: FileSystem,
  path: string,
  shortfall: Shortfall | undefined,
  inspect: (bytes: BatchBytes) => T,
): T {
  const file = shortfall?.size === 0 ? null : files.openRead(path);
  try {
    const size = shortfall?.expectedSize ?? file!.size();
    const readInto = (target: Uint8Array, position: number) => {
      const part = target.subarray(0, Math.max(0, size - position));
      return part.fill(0, file === null ? 0 : readAround(file, part, position)).length;
    };
    return inspect({ size, readInto });
  } finally {
    file?.close();
  }
}

/** Adds the damage that the running node has found in fields that no CRC covers. */
function withDamage(segment: InspectedSegment, damage: readonly DamagedRange[]): InspectedSegment {
  const corrupt = damage.map(({ nextOffset, ...range }): CorruptRange => (
    { ...range, kind: "header", lastOffset: nextOffset - 1 }
  ));
  const valid = [0, ...damage.map(({ end }) => end)]
    .map((from, i) => ({ from, to: damage.at(i)?.position ?? segment.size }));
  return { ...segment, corrupt, valid: valid.filter(({ from, to }) => from < to) };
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
  contiguousFrom: number | undefined,
): Pick<InspectedSegment, "batches" | "digest" | "valid" | "corrupt"> {
  const offsetLimit = Math.min(nextBase ?? Infinity, baseOffset + 2 ** 31);
  const valid: ValidRange[] = [];
  const corrupt: CorruptRange[] = [];
  let batches = 0;
  let digest = 0;
  for (let at = { position: 0, nextOffset: baseOffset, offsetLimit, contiguousFrom };;) {
    const newEpochs: (EpochEntry & { readonly position: number })[] = [];
    let lastPosition = -1;
    let latest = epochs.at(-1)?.epoch ?? -1;
    const { end, nextOffset, fault } = checkBatches(bytes, at, (batch, position) => {
      batches++;
      digest = addToDigest(digest, batch);
      lastPosition = position;
      if (batch.leaderEpoch <= latest) return;
      latest = batch.leaderEpoch;
      newEpochs.push({ epoch: latest, startOffset: batch.baseOffset, position });
    });
    // The last visited batch may itself be the fault.
    if (lastPosition >= end) batches--;
    for (const { position, ...entry } of newEpochs) if (position < end) epochs.push(entry);
    if (end > at.position) valid.push({ from: at.position, to: end });
    if (fault === null) return { batches, digest, valid, corrupt };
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
    if (next === null) return { batches, digest, valid, corrupt };
    at = { ...at, position: next.position, nextOffset: next.baseOffset };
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
