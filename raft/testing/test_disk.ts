/**
 * Builds the files of a metadata log from a short notation. `4@2` is a batch with one record at
 * offset 4 in epoch 2, `L4@2` is a LeaderChange batch, `x4@2` has an invalid CRC, and `hole` stands
 * for unwritten pages. As the end of a log or a snapshot, `4@2` has the end offset 4.
 */
import { concatenate } from "../../lib/bytes.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import {
  type DiskOperation,
  FileSystemError,
  MemoryFiles,
} from "../../lib/testing/memory_files.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { segmentPaths } from "../../storage/segment/file_names.ts";
import type { LogEnd } from "../consensus/messages.ts";
import {
  leaderChangeBatch,
  snapshotFooterBatch,
  snapshotHeaderBatch,
} from "../log/control_batch.ts";
import { ReplicaCheckpoint } from "../log/replica_checkpoint.ts";
import { snapshotPath } from "../log/snapshot.ts";
import { DIRECTORY_ID, METADATA_DIRECTORY, voterOptions } from "./test_voter.ts";

const HOLE_BYTES = 8192;

export function parseEnd(text: string): LogEnd {
  const [endOffset, epoch] = text.split("@").map(Number);
  return { endOffset, epoch };
}

export const segmentFile = (baseOffset: number) => segmentPaths(METADATA_DIRECTORY, baseOffset)[0];
export const snapshotFile = (end: string) => snapshotPath(METADATA_DIRECTORY, parseEnd(end));

export function batchBytes(batches: string, timestamp = 0): Uint8Array {
  return concatenate((batches.match(/\S+/g) ?? []).map((text) => {
    if (text === "hole") return new Uint8Array(HOLE_BYTES);
    const { endOffset: baseOffset, epoch: leaderEpoch } = parseEnd(text.replace(/^[Lx]/, ""));
    const header = { baseOffset, leaderEpoch, timestamp };
    if (text.startsWith("L")) return leaderChangeBatch(1, [1], header);
    const bytes = buildBatch([{ value: new Uint8Array([1]), timestamp }], header);
    if (text.startsWith("x")) bytes[bytes.length - 1] ^= 1;
    return bytes;
  }));
}

export function putSnapshot(files: MemoryFiles, end: string): void {
  const header = { baseOffset: 0, leaderEpoch: parseEnd(end).epoch, timestamp: 0 };
  const footer = snapshotFooterBatch({ ...header, baseOffset: 1 });
  files.put(snapshotFile(end), concatenate([snapshotHeaderBatch(header, 0), footer]));
}

export interface DiskContent {
  /** The batches of each segment. */
  readonly [baseOffset: number]: string;
  readonly snapshots?: readonly string[];
  /** The log end in the replica checkpoint (default: there is no checkpoint). */
  readonly synced?: string;
}

export function diskWith({ snapshots = [], synced, ...segments }: DiskContent): MemoryFiles {
  const files = new MemoryFiles();
  files.createDirectory(METADATA_DIRECTORY);
  for (const [base, batches] of Object.entries<string>(segments)) {
    files.put(segmentFile(Number(base)), batchBytes(batches));
  }
  for (const end of snapshots) putSnapshot(files, end);
  if (synced === undefined) return files;
  const state = {
    directoryId: DIRECTORY_ID,
    end: parseEnd(synced),
    election: null,
    isOnlyVoter: null,
  };
  const checkpoint = new ReplicaCheckpoint(voterOptions(files, new ManualClock()), state);
  checkpoint.updateNow({});
  checkpoint.close();
  return files;
}

/** Returns a `MemoryFiles.failure` for one operation on the paths that end with `suffix`. */
export function failing(failed: DiskOperation, code: string, suffix = ""): MemoryFiles["failure"] {
  return (operation, path) =>
    operation === failed && path.endsWith(suffix) ? new FileSystemError(code, path) : null;
}
