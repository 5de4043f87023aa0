/**
 * Verifies a snapshot: the presence, length and checksum of every file, the CRC of every batch, the
 * order and range of offsets, and the record counts.
 */
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { MalformedFileError } from "../text_formats.ts";
import { LOG_SUFFIX } from "../segment/file_names.ts";
import { readTransactionIndex } from "../segment/transaction_index.ts";
import { computeChecksum, inspectSegmentFile } from "./inspect_segment_file.ts";
import {
  fileCounter,
  readManifest,
  SETTINGS_FILE,
  type SnapshotFile,
  type SnapshotManifest,
  type SnapshotPartition,
  type SnapshotTopic,
} from "./manifest.ts";

export interface VerifiedSegment {
  readonly records: number;
  readonly markers: number;
  readonly bytes: number;
  /** The time that retention uses, as Unix time in milliseconds. */
  readonly newestMs: number;
}

export interface VerifiedSnapshot {
  readonly manifest: SnapshotManifest;
  /** The problems found, each prefixed with its file or partition. Empty for a valid snapshot. */
  readonly problems: readonly string[];
  /** The highest producer ID in any batch, or -1. */
  readonly producerIdMax: number;
  readonly segments: ReadonlyMap<SnapshotPartition, readonly VerifiedSegment[]>;
}

/** Called after each partition is verified, with the number of records found. */
export type OnVerified = (
  topic: SnapshotTopic,
  partition: SnapshotPartition,
  records: number,
) => void;

/** Verifies a snapshot. Throws `MalformedFileError` if the directory is not a snapshot. */
export function verifySnapshot(
  files: FileSystem,
  directory: string,
  onVerified: OnVerified = () => {},
  onBytes?: (bytes: number, totalBytes: number) => void,
): VerifiedSnapshot {
  const manifest = readManifest(files, directory);
  const problems = checkSettings(files, directory, manifest);
  const segments = new Map<SnapshotPartition, readonly VerifiedSegment[]>();
  let producerIdMax = -1;
  const onFile = fileCounter(manifest.topics, onBytes);
  for (const topic of manifest.topics) {
    for (const partition of topic.partitions) {
      const check = new PartitionCheck(files, directory, `${topic.name}-${partition.partition}`);
      check.run(partition, onFile);
      problems.push(...check.problems);
      producerIdMax = Math.max(producerIdMax, check.producerIdMax);
      segments.set(partition, check.segments);
      onVerified(topic, partition, check.records);
    }
  }
  return { manifest, problems, producerIdMax, segments };
}

function checkSettings(
  files: FileSystem,
  directory: string,
  { settings }: SnapshotManifest,
): string[] {
  if (settings?.crc32c === undefined) return [];
  const path = joinPath(directory, SETTINGS_FILE);
  if (!files.exists(path)) return [`${SETTINGS_FILE}: file is missing`];
  const found = computeChecksum(files, path);
  if (found === settings.crc32c) return [];
  return [`${SETTINGS_FILE}: checksum is ${found}, expected ${settings.crc32c}`];
}

class PartitionCheck {
  readonly problems: string[] = [];
  readonly segments: VerifiedSegment[] = [];
  records = 0;
  producerIdMax = -1;

  constructor(
    private readonly files: FileSystem,
    private readonly directory: string,
    private readonly name: string,
  ) {}

  private problem(file: string, message: string): void {
    this.problems.push(`${this.name}/${file}: ${message}`);
  }

  run(
    { startOffset, endOffset, records, files }: SnapshotPartition,
    onFile: (file: SnapshotFile) => void,
  ): void {
    const logs = files.filter(({ name }) => name.endsWith(LOG_SUFFIX));
    const bases = logs.map(({ name }) => Number(name.slice(0, -LOG_SUFFIX.length)));
    if (startOffset < endOffset && !(bases[0] <= startOffset)) {
      this.problems.push(`${this.name}: no segment contains the start offset ${startOffset}`);
    }
    for (const file of files) {
      const path = joinPath(joinPath(this.directory, this.name), file.name);
      const at = logs.indexOf(file);
      if (!this.checkFile(file, path)) continue;
      if (at < 0) this.checkTransactionIndex(file, path, endOffset);
      else this.checkLog(file, path, bases[at], Math.min(bases[at + 1] ?? endOffset, endOffset));
      onFile(file);
    }
    if (this.problems.length === 0 && this.records !== records) {
      this.problems.push(`${this.name}: found ${this.records} records, expected ${records}`);
    }
  }

  private checkFile({ name, length }: SnapshotFile, path: string): boolean {
    const status = this.files.status(path);
    if (status === null) this.problem(name, "file is missing");
    else if (status.size !== length) {
      this.problem(name, `size is ${status.size} bytes, expected ${length}`);
    }
    return status !== null;
  }

  private compareChecksum({ name, crc32c }: SnapshotFile, found: string): void {
    if (found !== crc32c) this.problem(name, `checksum is ${found}, expected ${crc32c}`);
  }

  private checkLog(file: SnapshotFile, path: string, baseOffset: number, endOffset: number): void {
    const inspected = inspectSegmentFile(this.files, path, { baseOffset, endOffset });
    this.compareChecksum(file, inspected.crc32c);
    for (const problem of inspected.problems) this.problem(file.name, problem);
    const { records, markers, timestampMax } = inspected;
    const newestMs = timestampMax >= 0 ? timestampMax : this.files.status(path)!.modifiedMs;
    this.segments.push({ records, markers, bytes: inspected.length, newestMs });
    this.records += records;
    this.producerIdMax = Math.max(this.producerIdMax, inspected.producerIdMax);
  }

  private checkTransactionIndex(file: SnapshotFile, path: string, endOffset: number): void {
    this.compareChecksum(file, computeChecksum(this.files, path));
    try {
      const beyond = readTransactionIndex(this.files, path)
        .find(({ lastOffset }) => lastOffset >= endOffset);
      if (beyond === undefined) return;
      this.problem(
        file.name,
        `a transaction ends at offset ${beyond.lastOffset}, which is not below the end offset ` +
          `${endOffset}`,
      );
    } catch (error) {
      if (!(error instanceof MalformedFileError)) throw error;
      this.problem(file.name, error.message);
    }
  }
}
