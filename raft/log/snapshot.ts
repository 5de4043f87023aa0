/**
 * Metadata snapshots (`OFFSET-EPOCH.checkpoint`) and `bootstrap.checkpoint`. Both consist of record
 * batches between a header and a footer (KIP-630).
 */
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { decodeBytes } from "../../protocol/codec/codec.ts";
import { ControlType } from "../../protocol/control_records/mod.ts";
import { SnapshotHeaderRecord } from "../../protocol/control_records/snapshot_header.ts";
import { type BatchView, CorruptBatchError } from "../../protocol/records/batch.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { batchesOf, readRecords } from "../../protocol/records/read.ts";
import type { BackedUpFile } from "../../storage/backed_up_file.ts";
import { MalformedFileError } from "../../storage/text_formats.ts";
import { scanBatches } from "../../storage/segment/segment_scan.ts";
import { snapshotFooterBatch, snapshotHeaderBatch, TaggedSnapshotFooter } from "./control_batch.ts";
import { type VoterConfiguration, VoterHistory } from "./voter_history.ts";

export const BOOTSTRAP_FILE = "bootstrap.checkpoint";

/** The suffix of a snapshot that is still being written. */
export const PARTIAL_SUFFIX = ".part";

/**
 * Identifies a snapshot. It covers all records below `endOffset`, the last of which is from
 * `epoch`.
 */
export interface SnapshotId {
  readonly endOffset: number;
  readonly epoch: number;
}

export interface Snapshot {
  readonly values: Uint8Array[];
  /** The kraft.version and voter set, which are stored only with dynamic voters (KIP-853). */
  readonly quorum: VoterConfiguration;
  /** Whether the footer has Takhin's tag. */
  readonly hasEndOffset?: boolean;
}

/** Orders snapshots oldest first (`OffsetAndEpoch`). */
export function compareSnapshots(a: SnapshotId, b: SnapshotId): number {
  return a.epoch - b.epoch || a.endOffset - b.endOffset;
}

/** Lists the complete snapshots in a directory, oldest first. */
export function listSnapshots(files: FileSystem, directory: string): SnapshotId[] {
  const ids = files.list(directory).flatMap(({ name }): SnapshotId[] => {
    const match = /^(\d{20})-(\d{10})\.checkpoint$/.exec(name);
    return match === null ? [] : [{ endOffset: Number(match[1]), epoch: Number(match[2]) }];
  });
  return ids.sort(compareSnapshots);
}

/** Lists the full paths of partial and deleted snapshot files in a directory. */
export function listLeftovers(files: FileSystem, directory: string): string[] {
  return files.list(directory)
    .filter(({ name }) => /\.checkpoint\.(part|deleted)$/.test(name))
    .map(({ name }) => joinPath(directory, name));
}

export function snapshotPath(directory: string, { endOffset, epoch }: SnapshotId): string {
  const name = `${String(endOffset).padStart(20, "0")}-${String(epoch).padStart(10, "0")}`;
  return joinPath(directory, `${name}.checkpoint`);
}

/**
 * Reads a snapshot. Throws `MalformedFileError` if a batch is corrupt or the header or footer is
 * missing, or if the file is another snapshot than `id`.
 */
export function readSnapshot(
  files: FileSystem,
  path: string,
  id: SnapshotId | null = null,
): Snapshot {
  return decodeSnapshot(files.readFile(path), path, id);
}

export const BOOTSTRAP_SNAPSHOT: BackedUpFile<Snapshot> = {
  name: BOOTSTRAP_FILE,
  parse: (bytes, path) =>
    decodeSnapshot(
      bytes,
      path,
      null,
      "; restore the file, or remove it if the cluster has started before",
    ),
};

/** Throws `CorruptBatchError` if the batch is the footer of another snapshot than `id`. */
export function isSnapshotFooter(batch: BatchView, id: SnapshotId | null): boolean {
  const record = batch.isControl ? readRecords(batch).at(-1) : undefined;
  if (record?.key?.[3] !== ControlType.SNAPSHOT_FOOTER) return false;
  const { endOffset } = decodeBytes(TaggedSnapshotFooter, 0, record.value!);
  if (id === null || endOffset < 0 || endOffset === id.endOffset) return true;
  throw new CorruptBatchError(`the file contains the snapshot of offset ${endOffset}`);
}

function decodeSnapshot(
  bytes: Uint8Array,
  path: string,
  id: SnapshotId | null,
  remedy = "",
): Snapshot {
  try {
    return parseSnapshot(bytes, id);
  } catch (error) {
    // The repair is the same for every kind of parse error.
    throw new MalformedFileError(`Cannot read ${path}: ${(error as Error).message}${remedy}`);
  }
}

function parseSnapshot(bytes: Uint8Array, id: SnapshotId | null): Snapshot {
  const values: Uint8Array[] = [];
  const history = new VoterHistory();
  let complete = false;
  let read = 0;
  let hasEndOffset = false;
  for (const batch of batchesOf(bytes)) {
    if (!batch.isValid) throw new Error("a batch has an invalid CRC");
    if (read === 0) headerOf(batch);
    read = batch.end;
    for (const { key, value } of readRecords(batch)) {
      if (!batch.isControl) {
        values.push(value!);
        continue;
      }
      const type = key![3];
      if (type === ControlType.SNAPSHOT_FOOTER) {
        complete = isSnapshotFooter(batch, id);
        hasEndOffset = decodeBytes(TaggedSnapshotFooter, 0, value!).endOffset >= 0;
      } else history.applyControlRecord(0, type, value!);
    }
  }
  if (!complete || read !== bytes.length) throw new Error("the snapshot is incomplete");
  return { values, quorum: history.latest, hasEndOffset };
}

function headerOf(batch: BatchView): SnapshotHeaderRecord {
  const [record] = batch.isControl ? readRecords(batch) : [];
  if (record?.key?.[3] !== ControlType.SNAPSHOT_HEADER) {
    throw new Error("the snapshot header is missing");
  }
  return decodeBytes(SnapshotHeaderRecord, 0, record.value!);
}

/**
 * Returns the timestamp of the last log batch that a snapshot covers (Unix time in milliseconds),
 * or 0 if unknown. Reads only the header, and throws `MalformedFileError` if it is corrupt.
 */
export function readSnapshotTimestamp(files: FileSystem, path: string): number {
  const file = files.openRead(path);
  try {
    const bytes = { size: file.size(), readInto: file.readAt.bind(file) };
    for (const { batch } of scanBatches(bytes, 0, HEADER_BYTES)) {
      if (!batch.isValid) throw new Error("a batch has an invalid CRC");
      return headerOf(batch).lastContainedLogTimestamp;
    }
    throw new Error("the snapshot is incomplete");
  } catch (error) {
    throw new MalformedFileError(`Cannot read ${path}: ${(error as Error).message}`);
  } finally {
    file.close();
  }
}

/**
 * The initial read size for the header, in bytes. A header with many voters needs a second read.
 */
const HEADER_BYTES = 1024;

/** Encodes a small snapshot in memory, such as the bootstrap metadata of a new cluster. */
export function snapshotBytes(values: readonly Uint8Array[], timestamp: number): Uint8Array {
  const batchHeader = { leaderEpoch: 0, timestamp };
  const header = snapshotHeaderBatch({ ...batchHeader, baseOffset: 0 }, 0);
  const records = buildBatch(values.map((value) => ({ value, timestamp })), {
    baseOffset: 1,
    leaderEpoch: 0,
  });
  const footer = snapshotFooterBatch({ ...batchHeader, baseOffset: 1 + values.length });
  const bytes = new Uint8Array(header.length + records.length + footer.length);
  bytes.set(header);
  bytes.set(records, header.length);
  bytes.set(footer, header.length + records.length);
  return bytes;
}
