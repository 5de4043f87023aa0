/**
 * Snapshots of the metadata log (`OFFSET-EPOCH.checkpoint`) and `bootstrap.checkpoint`, which has
 * the same form: batches of records between a header and a footer (KIP-630).
 */
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { decodeBytes } from "../../protocol/codec/codec.ts";
import { ControlType } from "../../protocol/control_records/mod.ts";
import { SnapshotHeaderRecord } from "../../protocol/control_records/snapshot_header.ts";
import type { BatchView } from "../../protocol/records/batch.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { batchesOf, readRecords } from "../../protocol/records/read.ts";
import { MalformedFileError } from "../../storage/text_formats.ts";
import { scanBatches } from "../../storage/segment/segment_scan.ts";
import { snapshotFooterBatch, snapshotHeaderBatch } from "./control_batch.ts";
import { type Quorum, QuorumHistory } from "./voter_history.ts";

export const BOOTSTRAP_FILE = "bootstrap.checkpoint";

/** The ending of a snapshot that is still written. */
export const PARTIAL_SUFFIX = ".part";

/** Which state a snapshot holds: everything before `endOffset`, last written in `epoch`. */
export interface SnapshotId {
  readonly endOffset: number;
  readonly epoch: number;
}

export interface Snapshot {
  readonly values: Uint8Array[];
  /** The quorum where the snapshot says so: dynamic voters (KIP-853). */
  readonly quorum: Quorum;
}

/** The order of snapshots, oldest first (`OffsetAndEpoch`). */
export function compareSnapshots(a: SnapshotId, b: SnapshotId): number {
  return a.epoch - b.epoch || a.endOffset - b.endOffset;
}

/** The complete snapshots of a folder, oldest first. */
export function listSnapshots(files: FileSystem, directory: string): SnapshotId[] {
  const ids = files.list(directory).flatMap(({ name }): SnapshotId[] => {
    const match = /^(\d{20})-(\d{10})\.checkpoint$/.exec(name);
    return match === null ? [] : [{ endOffset: Number(match[1]), epoch: Number(match[2]) }];
  });
  return ids.sort(compareSnapshots);
}

/** What begun and half-removed snapshots left in a folder: full paths. */
export function listLeftovers(files: FileSystem, directory: string): string[] {
  return files.list(directory)
    .filter(({ name }) => /\.checkpoint\.(part|deleted)$/.test(name))
    .map(({ name }) => joinPath(directory, name));
}

/** The path of a snapshot in its log's folder. */
export function snapshotPath(directory: string, { endOffset, epoch }: SnapshotId): string {
  const name = `${String(endOffset).padStart(20, "0")}-${String(epoch).padStart(10, "0")}`;
  return joinPath(directory, `${name}.checkpoint`);
}

/**
 * Reads a snapshot. Throws `MalformedFileError` where a batch is damaged, or header or footer are
 * missing.
 */
export function readSnapshot(files: FileSystem, path: string): Snapshot {
  const bytes = files.readFile(path);
  try {
    return parseSnapshot(bytes);
  } catch (error) {
    // Whatever is wrong in there, what can be done is the same.
    throw new MalformedFileError(`Cannot read ${path}: ${(error as Error).message}`);
  }
}

function parseSnapshot(bytes: Uint8Array): Snapshot {
  const values: Uint8Array[] = [];
  const history = new QuorumHistory();
  let complete = false;
  let read = 0;
  for (const batch of batchesOf(bytes)) {
    if (!batch.isValid) throw new Error("a checksum is wrong");
    if (read === 0) headerOf(batch);
    read = batch.end;
    for (const { key, value } of readRecords(batch)) {
      if (!batch.isControl) {
        values.push(value!);
        continue;
      }
      const type = key![3];
      if (type === ControlType.SNAPSHOT_FOOTER) complete = true;
      else history.note(0, type, value!);
    }
  }
  if (!complete || read !== bytes.length) throw new Error("it is not complete");
  return { values, quorum: history.latest };
}

function headerOf(batch: BatchView): SnapshotHeaderRecord {
  const [record] = batch.isControl ? readRecords(batch) : [];
  if (record?.key?.[3] !== ControlType.SNAPSHOT_HEADER) throw new Error("it has no header");
  return decodeBytes(SnapshotHeaderRecord, 0, record.value!);
}

/**
 * The time of the last batch of the log that is in a snapshot, in milliseconds since 1970; 0 where it
 * is not known. Reads the header only, and throws `MalformedFileError` where it is damaged.
 */
export function readSnapshotTimestamp(files: FileSystem, path: string): number {
  const file = files.openRead(path);
  try {
    const bytes = { size: file.size(), readInto: file.readAt.bind(file) };
    for (const { batch } of scanBatches(bytes, 0, HEADER_BYTES)) {
      if (!batch.isValid) throw new Error("a checksum is wrong");
      return headerOf(batch).lastContainedLogTimestamp;
    }
    throw new Error("it is not complete");
  } catch (error) {
    throw new MalformedFileError(`Cannot read ${path}: ${(error as Error).message}`);
  } finally {
    file.close();
  }
}

/** How much of a file is read for its header, in bytes; one with many voters is read again. */
const HEADER_BYTES = 1024;

/** The bytes of a small snapshot with the given records: what a new cluster begins with. */
export function snapshotBytes(values: readonly Uint8Array[], timestamp: number): Uint8Array {
  const place = { leaderEpoch: 0, timestamp };
  const header = snapshotHeaderBatch({ ...place, baseOffset: 0 }, 0);
  const records = buildBatch(values.map((value) => ({ value, timestamp })), {
    baseOffset: 1,
    leaderEpoch: 0,
  });
  const footer = snapshotFooterBatch({ ...place, baseOffset: 1 + values.length });
  const bytes = new Uint8Array(header.length + records.length + footer.length);
  bytes.set(header);
  bytes.set(records, header.length);
  bytes.set(footer, header.length + records.length);
  return bytes;
}
