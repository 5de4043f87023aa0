/** Snapshots go from member to member in parts, by FetchSnapshot (KIP-630). */
import type { FileHandle, FileSystem } from "../../lib/fs/files.ts";
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { ErrorCode, errorMessage, KafkaError } from "../../protocol/errors.ts";
import {
  FetchSnapshot,
  type FetchSnapshotRequest,
  type FetchSnapshotResponse,
} from "../../protocol/messages/59_fetch_snapshot.ts";
import { MalformedFileError } from "../../storage/text_formats.ts";
import { CLUSTER_METADATA_TOPIC } from "../../storage/topic_partition.ts";
import type { KnownLeader, ReplicaKey } from "../consensus/messages.ts";
import type { RestoredSnapshot } from "../log/log_start.ts";
import type { QuorumPeers } from "./peers.ts";
import type { SnapshotPart } from "../log/raft_log.ts";
import { PARTIAL_SUFFIX, readSnapshot, type SnapshotId, snapshotPath } from "../log/snapshot.ts";

/** How much of a snapshot an answer carries at most, whatever is asked for, in bytes. */
const PART_BYTES_MAX = 4 * 1024 * 1024;

/** The leader did not deliver an intact snapshot. Unlike a local disk error, this is retriable. */
export class SnapshotTransferError extends Error {
  override name = "SnapshotTransferError";
}

export interface SnapshotSource {
  readonly peers: QuorumPeers;
  readonly leader: KnownLeader;
  readonly self: ReplicaKey;
  readonly id: SnapshotId;
}

/** A snapshot that was copied from the leader to a `.part` file, and is whole. */
export interface CopiedSnapshot {
  readonly snapshot: RestoredSnapshot;
  /** Gives the file its name, on the device. */
  readonly keep: () => Promise<void>;
}

/**
 * Copies a snapshot from the leader into the folder, and calls `onPart` for each part that comes. Rejects
 * with `SnapshotTransferError` if the leader no longer has it, is unreachable or sends a corrupt one.
 */
export async function copySnapshot(
  source: SnapshotSource,
  files: FileSystem,
  directory: string,
  onPart: () => void,
): Promise<CopiedSnapshot> {
  const { id } = source;
  const path = snapshotPath(directory, id);
  const partial = path + PARTIAL_SUFFIX;
  files.remove(partial);
  try {
    await download(source, files.openWrite(partial), onPart);
    const snapshot = { id, ...readSnapshot(files, partial) };
    const keep = async () => {
      files.rename(partial, path);
      await files.syncDirectoryInBackground(directory);
    };
    return { snapshot, keep };
  } catch (error) {
    files.remove(partial);
    throw error instanceof MalformedFileError ? new SnapshotTransferError(error.message) : error;
  }
}

/** Writes the whole snapshot to `file`, fsyncs it and closes it. */
async function download(
  source: SnapshotSource,
  file: FileHandle,
  onPart: () => void,
): Promise<void> {
  try {
    for (let position = 0;;) {
      const { size, unalignedRecords } = await fetchPart(source, position).catch((error) => {
        throw new SnapshotTransferError(String(error), { cause: error });
      });
      file.writeAt(unalignedRecords, position);
      position += unalignedRecords.length;
      onPart();
      if (position >= size) break;
      if (unalignedRecords.length === 0) {
        throw new SnapshotTransferError(`no data after byte ${position}`);
      }
    }
    await file.syncData();
  } finally {
    file.close();
  }
}

async function fetchPart({ peers, leader, self, id }: SnapshotSource, position: number) {
  const answer = await peers.transport.ask(leader.leaderId, FetchSnapshot, {
    clusterId: peers.clusterId,
    replicaId: self.id,
    maxBytes: peers.snapshotBytesMax,
    topics: [{
      name: CLUSTER_METADATA_TOPIC,
      partitions: [{
        partition: 0,
        currentLeaderEpoch: leader.epoch,
        snapshotId: id,
        position,
        replicaDirectoryId: self.directoryId || ZERO_UUID,
      }],
    }],
  });
  const partition = answer.topics.at(0)?.partitions.at(0);
  const code = answer.errorCode || (partition?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR);
  if (partition === undefined || code !== 0) throw new Error(errorMessage(code) ?? `error ${code}`);
  return partition;
}

export interface SnapshotAsker {
  readonly replica: ReplicaKey;
  readonly epoch: number;
  readonly id: SnapshotId;
  readonly position: number;
  readonly bytesMax: number;
}

/** Who asks for what. Throws INVALID_REQUEST where that is not a part of one snapshot. */
export function readSnapshotRequest(request: FetchSnapshotRequest): SnapshotAsker {
  const [topic] = request.topics;
  const [partition] = topic?.partitions ?? [];
  if (topic?.name !== CLUSTER_METADATA_TOPIC || partition === undefined || partition.position < 0) {
    throw new KafkaError("INVALID_REQUEST", "Only the metadata log has snapshots");
  }
  const { replicaDirectoryId, snapshotId: { endOffset, epoch }, position } = partition;
  const directoryId = replicaDirectoryId === ZERO_UUID ? "" : replicaDirectoryId;
  return {
    replica: { id: request.replicaId, directoryId },
    epoch: partition.currentLeaderEpoch,
    id: { endOffset, epoch },
    position,
    bytesMax: Math.min(request.maxBytes, PART_BYTES_MAX),
  };
}

/** The answer: a part, or why there is none. */
export function snapshotAnswer(
  { id, position }: SnapshotAsker,
  { epoch, leaderId }: KnownLeader,
  part: SnapshotPart | number,
): FetchSnapshotResponse {
  const found = typeof part === "number"
    ? { errorCode: part }
    : { size: part.sizeBytes, unalignedRecords: part.bytes };
  return {
    topics: [{
      name: CLUSTER_METADATA_TOPIC,
      partitions: [{
        index: 0,
        snapshotId: id,
        currentLeader: { leaderId, leaderEpoch: epoch },
        position,
        unalignedRecords: new Uint8Array(),
        ...found,
      }],
    }],
  };
}
