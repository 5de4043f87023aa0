/** Transfers snapshots between members in chunks, using FetchSnapshot (KIP-630). */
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
import type { SnapshotChunk } from "../log/raft_log.ts";
import { PARTIAL_SUFFIX, readSnapshot, type SnapshotId, snapshotPath } from "../log/snapshot.ts";

/** The maximum chunk size, in bytes, whatever size is requested. */
const CHUNK_BYTES_MAX = 4 * 1024 * 1024;

/** The leader did not deliver an intact snapshot. Unlike a local disk error, this is retriable. */
export class SnapshotTransferError extends Error {
  override name = "SnapshotTransferError";
}

export interface SnapshotSource {
  readonly peers: QuorumPeers;
  /** The leader, or any replica during a repair. */
  readonly from: number;
  readonly leader: KnownLeader;
  readonly self: ReplicaKey;
  readonly id: SnapshotId;
}

/** A validated snapshot that was copied from the leader to a `.part` file. */
export interface CopiedSnapshot {
  readonly snapshot: RestoredSnapshot;
  /** Renames the file to its final name and fsyncs the directory. */
  readonly install: () => Promise<void>;
}

/**
 * Copies a snapshot from the leader into the directory, calling `onChunk` after each chunk. Rejects
 * with `SnapshotTransferError` if the leader no longer has it, is unreachable or sends a corrupt
 * one.
 */
export async function copySnapshot(
  source: SnapshotSource,
  files: FileSystem,
  directory: string,
  onChunk: () => void,
): Promise<CopiedSnapshot> {
  const { id } = source;
  const path = snapshotPath(directory, id);
  const partial = path + PARTIAL_SUFFIX;
  files.remove(partial);
  try {
    await download(source, files.openWrite(partial), onChunk);
    const snapshot = { id, ...readSnapshot(files, partial, id) };
    const install = async () => {
      files.rename(partial, path);
      await files.syncDirectoryInBackground(directory);
    };
    return { snapshot, install };
  } catch (error) {
    files.remove(partial);
    throw error instanceof MalformedFileError ? new SnapshotTransferError(error.message) : error;
  }
}

/** Writes the whole snapshot to `file`, fsyncs it and closes it. */
async function download(
  source: SnapshotSource,
  file: FileHandle,
  onChunk: () => void,
): Promise<void> {
  try {
    for (let position = 0;;) {
      const { size, unalignedRecords } = await fetchChunk(source, position).catch((error) => {
        throw new SnapshotTransferError(String(error), { cause: error });
      });
      file.writeAt(unalignedRecords, position);
      position += unalignedRecords.length;
      onChunk();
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

async function fetchChunk({ peers, from, leader, self, id }: SnapshotSource, position: number) {
  const response = await peers.transport.request(from, FetchSnapshot, {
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
  const partition = response.topics.at(0)?.partitions.at(0);
  const code = response.errorCode || (partition?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR);
  if (partition === undefined || code !== 0) throw new Error(errorMessage(code) ?? `error ${code}`);
  return partition;
}

export interface SnapshotChunkRequest {
  readonly replica: ReplicaKey;
  readonly epoch: number;
  readonly id: SnapshotId;
  readonly position: number;
  readonly bytesMax: number;
}

/**
 * Parses a FetchSnapshot request. Throws INVALID_REQUEST if its topic, partition or position is
 * invalid.
 */
export function readSnapshotRequest(request: FetchSnapshotRequest): SnapshotChunkRequest {
  const [topic] = request.topics;
  const [partition] = topic?.partitions ?? [];
  if (topic?.name !== CLUSTER_METADATA_TOPIC || partition === undefined || partition.position < 0) {
    throw new KafkaError(
      "INVALID_REQUEST",
      "FetchSnapshot requires a partition of the metadata log and a non-negative position",
    );
  }
  const { replicaDirectoryId, snapshotId: { endOffset, epoch }, position } = partition;
  const directoryId = replicaDirectoryId === ZERO_UUID ? "" : replicaDirectoryId;
  return {
    replica: { id: request.replicaId, directoryId },
    epoch: partition.currentLeaderEpoch,
    id: { endOffset, epoch },
    position,
    bytesMax: Math.min(request.maxBytes, CHUNK_BYTES_MAX),
  };
}

/** Builds a FetchSnapshot response from a chunk or an error code. */
export function snapshotResponse(
  { id, position }: SnapshotChunkRequest,
  { epoch, leaderId }: KnownLeader,
  chunk: SnapshotChunk | number,
): FetchSnapshotResponse {
  const found = typeof chunk === "number"
    ? { errorCode: chunk }
    : { size: chunk.sizeBytes, unalignedRecords: chunk.bytes };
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
