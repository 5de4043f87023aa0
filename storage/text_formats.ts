/**
 * The small text files that Kafka stores alongside its logs: offset checkpoints, the leader epoch
 * checkpoint, `partition.metadata` and `.kafka_cleanshutdown`.
 */
import { type FileSystem, joinPath } from "../lib/fs/files.ts";
import { parsePlainJson } from "../lib/text/plain_json.ts";
import type { TopicPartition } from "./topic_partition.ts";

/** A file in a log directory is not in the expected format. */
export class MalformedFileError extends Error {
  override name = "MalformedFileError";
}

/** An error quotes this much of the first line, which is the whole file if that was zeroed. */
const VERSION_CHARS_MAX = 8;

const encoder = new TextEncoder();
const decoder = new TextDecoder();

function readLines(files: FileSystem, path: string): string[] | null {
  const status = files.status(path);
  if (status === null) return null;
  // A log's epoch checkpoint is empty until its first roll or clean shutdown.
  if (status.size === 0 && !status.isDirectory) return [""];
  return decoder.decode(files.readFile(path)).split("\n");
}

/** Parses the common checkpoint format: a version line, a count line, then `count` entries. */
function parseEntries(lines: readonly string[] | null, path: string): string[][] | null {
  if (lines === null || lines.join("").trim() === "") return null;
  const [version, count = "0"] = lines;
  if (parseSafeInteger(version) !== 0) {
    throw new MalformedFileError(
      `Cannot read ${path}: unknown version ${JSON.stringify(version.slice(0, VERSION_CHARS_MAX))}`,
    );
  }
  const entries = lines.slice(2).filter((line) => line !== "");
  if (parseSafeInteger(count || "0") !== entries.length) {
    throw new MalformedFileError(
      `Cannot read ${path}: expected ${count} entries, but found ${entries.length}`,
    );
  }
  return entries.map((line) => line.split(/\s+/));
}

/** Encodes entries in the common checkpoint format. */
const entryBytes = (entries: readonly string[]): Uint8Array =>
  encoder.encode(["0", String(entries.length), ...entries, ""].join("\n"));

/** Parses a decimal string. Returns NaN if it is not a safe integer. */
export function parseSafeInteger(text: string | undefined): number {
  const value = text !== undefined && /^-?\d+$/.test(text) ? Number(text) : NaN;
  return Number.isSafeInteger(value) ? value : NaN;
}

function requireInteger(text: string | undefined, path: string): number {
  const value = parseSafeInteger(text);
  if (!Number.isNaN(value)) return value;
  throw new MalformedFileError(`Cannot read ${path}: "${text}" is not an integer`);
}

export const RECOVERY_POINT_CHECKPOINT = "recovery-point-offset-checkpoint";
export const LOG_START_CHECKPOINT = "log-start-offset-checkpoint";
export const HIGH_WATERMARK_CHECKPOINT = "replication-offset-checkpoint";
export const CLEANER_CHECKPOINT = "cleaner-offset-checkpoint";

/** Offsets by topic and partition; keys are `TOPIC-N`. */
export type OffsetsByPartition = Map<string, { partition: TopicPartition; offset: number }>;

/** Starts the names of the entries in a checkpoint's trailer (`manager/checkpoint_format.ts`). */
export const TRAILER_PREFIX = "takhin+";

/** Reads an offset checkpoint without verifying it. A missing or empty file has no entries. */
export function readOffsetCheckpoint(files: FileSystem, path: string): OffsetsByPartition {
  return parseOffsetCheckpoint(
    files.exists(path) ? decoder.decode(files.readFile(path)) : "",
    path,
  );
}

export function parseOffsetCheckpoint(text: string, path: string): OffsetsByPartition {
  const offsets: OffsetsByPartition = new Map();
  for (const [topic, number, offset] of parseEntries(text.split("\n"), path) ?? []) {
    if (topic.startsWith(TRAILER_PREFIX)) continue;
    const partition = { topic, partition: requireInteger(number, path) };
    offsets.set(`${topic}-${partition.partition}`, {
      partition,
      offset: requireInteger(offset, path),
    });
  }
  return offsets;
}

/** Encodes an offset checkpoint. */
export function offsetCheckpointBytes(
  offsets: Iterable<{ partition: TopicPartition; offset: number }>,
): Uint8Array {
  const lines = [...offsets].map(({ partition, offset }) =>
    `${partition.topic} ${partition.partition} ${offset}`
  );
  return entryBytes(lines);
}

/** Blocks on fsync: for offline tools. A running node uses `CheckpointFile`. */
export function writeOffsetCheckpoint(
  files: FileSystem,
  path: string,
  offsets: Iterable<{ partition: TopicPartition; offset: number }>,
): void {
  files.writeFileAtomic(path, offsetCheckpointBytes(offsets), true);
}

/** A leader epoch and the offset of its first record. */
export interface EpochEntry {
  readonly epoch: number;
  readonly startOffset: number;
}

export const LEADER_EPOCH_CHECKPOINT = "leader-epoch-checkpoint";

export function readLeaderEpochs(files: FileSystem, path: string): EpochEntry[] {
  return (parseEntries(readLines(files, path), path) ?? []).map(([epoch, offset]) => ({
    epoch: requireInteger(epoch, path),
    startOffset: requireInteger(offset, path),
  }));
}

/** Encodes a leader epoch checkpoint. */
export function leaderEpochBytes(entries: readonly EpochEntry[]): Uint8Array {
  return entryBytes(entries.map(({ epoch, startOffset }) => `${epoch} ${startOffset}`));
}

export function writeLeaderEpochs(
  files: FileSystem,
  path: string,
  entries: readonly EpochEntry[],
): void {
  files.writeFileAtomic(path, leaderEpochBytes(entries), true);
}

export const PARTITION_METADATA = "partition.metadata";

/** Returns the topic ID of a partition directory, or null if the file does not exist. */
export function readPartitionMetadata(files: FileSystem, directory: string): string | null {
  const path = joinPath(directory, PARTITION_METADATA);
  const lines = readLines(files, path);
  if (lines === null) return null;
  const version = /^version:\s*(\d+)\s*$/.exec(lines[0] ?? "");
  const topicId = /^topic_id:\s*(\S+)\s*$/.exec(lines[1] ?? "");
  if (version?.[1] !== "0" || topicId === null) {
    throw new MalformedFileError(`Cannot read ${path}: expected version 0 and a topic ID`);
  }
  return topicId[1];
}

const partitionMetadataText = (topicId: string): string => `version: 0\ntopic_id: ${topicId}`;

/** The length of a topic ID in base64. */
const TOPIC_ID_LENGTH = 22;

/**
 * Whether the file looks like an interrupted write: a proper prefix of valid content, optionally
 * followed by zeros.
 */
export function isPartitionMetadataTorn(files: FileSystem, directory: string): boolean {
  const bytes = files.readFile(joinPath(directory, PARTITION_METADATA));
  const text = decoder.decode(bytes.subarray(0, bytes.findLastIndex((byte) => byte !== 0) + 1));
  const header = partitionMetadataText("");
  return header.startsWith(text) ||
    (text.startsWith(header) && text.length < header.length + TOPIC_ID_LENGTH);
}

/** Does not fsync: the log does that before it fsyncs any record (see `LogSync`). */
export function writePartitionMetadata(
  files: FileSystem,
  directory: string,
  topicId: string,
): void {
  const content = encoder.encode(partitionMetadataText(topicId));
  files.writeFile(joinPath(directory, PARTITION_METADATA), content);
}

export const CLEAN_SHUTDOWN = ".kafka_cleanshutdown";

/**
 * Whether a log directory was shut down cleanly, and the broker epoch at that time (-1 if unknown).
 */
export interface CleanShutdown {
  readonly clean: boolean;
  readonly brokerEpoch: number;
}

export function readCleanShutdown(files: FileSystem, directory: string): CleanShutdown {
  const path = joinPath(directory, CLEAN_SHUTDOWN);
  if (!files.exists(path)) return { clean: false, brokerEpoch: -1 };
  try {
    const { brokerEpoch } = parsePlainJson(decoder.decode(files.readFile(path)));
    return { clean: true, brokerEpoch: Number.isSafeInteger(brokerEpoch) ? brokerEpoch : -1 };
  } catch {
    return { clean: true, brokerEpoch: -1 }; // Kafka before 3.7 left the file empty.
  }
}

export function cleanShutdownBytes(brokerEpoch: number): Uint8Array {
  return encoder.encode(JSON.stringify({ version: 0, brokerEpoch }));
}

/** Blocks on fsync: for offline tools. A running node uses `LogDirectory.markClean`. */
export function writeCleanShutdown(
  files: FileSystem,
  directory: string,
  brokerEpoch: number,
): void {
  files.writeFileAtomic(joinPath(directory, CLEAN_SHUTDOWN), cleanShutdownBytes(brokerEpoch), true);
}

export function removeCleanShutdown(files: FileSystem, directory: string): void {
  files.remove(joinPath(directory, CLEAN_SHUTDOWN));
}
