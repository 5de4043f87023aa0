/** Looking through all of a partition's folder for what is damaged, without changing anything. */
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
import type { KeptRange } from "./keep_batches.ts";

/** Bytes of a segment that are no whole and right batches. */
export interface DamagedRange {
  readonly kind: FaultKind;
  readonly position: number;
  readonly end: number;
  readonly firstOffset: number;
  /** Null where nothing says how many records there were. */
  readonly lastOffset: number | null;
}

export interface InspectedSegment {
  readonly baseOffset: number;
  readonly path: string;
  readonly size: number;
  readonly batches: number;
  readonly kept: readonly KeptRange[];
  readonly damaged: readonly DamagedRange[];
}

/** A small file of the folder that cannot be read. */
export interface DamagedFile {
  readonly name: string;
  /** Why, naming the file. */
  readonly problem: string;
}

export interface LogInspection {
  readonly directory: string;
  readonly segments: readonly InspectedSegment[];
  readonly files: readonly DamagedFile[];
  /** The leader epochs that whole batches have, and where each begins. */
  readonly epochs: readonly EpochEntry[];
}

/** The segments with damage. */
export function damagedSegments({ segments }: LogInspection): InspectedSegment[] {
  return segments.filter(({ damaged }) => damaged.length > 0);
}

/** Looks through a folder. */
export function inspectLog(files: FileSystem, directory: string): LogInspection {
  const bases = segmentBaseOffsets(files.list(directory).map(({ name }) => name));
  const epochs: EpochEntry[] = [];
  const segments = bases.map((baseOffset, i) =>
    inspectSegment(files, directory, baseOffset, bases[i + 1], epochs)
  );
  return { directory, segments, epochs, files: damagedFiles(files, directory) };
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

/** What is whole and what is damaged; notes the leader epochs that whole batches begin. */
function ranges(
  bytes: BatchBytes,
  baseOffset: number,
  nextBase: number | undefined,
  epochs: EpochEntry[],
): Pick<InspectedSegment, "batches" | "kept" | "damaged"> {
  const offsetLimit = Math.min(nextBase ?? Infinity, baseOffset + 2 ** 31);
  const kept: KeptRange[] = [];
  const damaged: DamagedRange[] = [];
  let batches = 0;
  for (let at = { position: 0, nextOffset: baseOffset, offsetLimit };;) {
    const begun: (EpochEntry & { readonly position: number })[] = [];
    let lastPosition = -1;
    let latest = epochs.at(-1)?.epoch ?? -1;
    const { end, nextOffset, fault } = checkBatches(bytes, at, (batch, position) => {
      batches++;
      lastPosition = position;
      if (batch.leaderEpoch <= latest) return;
      latest = batch.leaderEpoch;
      begun.push({ epoch: latest, startOffset: batch.baseOffset, position });
    });
    // A batch that was visited may be what the fault is about.
    if (lastPosition >= end) batches--;
    for (const { position, ...entry } of begun) if (position < end) epochs.push(entry);
    if (end > at.position) kept.push({ from: at.position, to: end });
    if (fault === null) return { batches, kept, damaged };
    const next = findBatchAfter(bytes, fault, { nextOffset, offsetLimit, onProgress() {} });
    const beyond = next?.baseOffset ?? nextBase;
    damaged.push({
      kind: fault.kind,
      position: fault.position,
      end: next?.position ?? bytes.size,
      firstOffset: nextOffset,
      lastOffset: beyond === undefined || beyond <= nextOffset ? null : beyond - 1,
    });
    if (next === null) return { batches, kept, damaged };
    at = { position: next.position, nextOffset, offsetLimit };
  }
}

function damagedFiles(files: FileSystem, directory: string): DamagedFile[] {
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
