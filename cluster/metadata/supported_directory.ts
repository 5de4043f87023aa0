/**
 * Rejects a data directory of a newer Kafka or Takhin release before anything is written to it, even
 * the lock file (ADR 56).
 */
import { LATEST_RELEASE } from "../../config/releases.ts";
import { errorCodeOf, type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { DecodeError } from "../../protocol/codec/reader.ts";
import { decodeMetadataRecord, UnknownRecordError } from "../../protocol/metadata_records/mod.ts";
import { CorruptBatchError } from "../../protocol/records/batch.ts";
import { readRecords } from "../../protocol/records/read.ts";
import { segmentOffsets } from "../../raft/log/log_check.ts";
import {
  BOOTSTRAP_FILE,
  listSnapshots,
  readSnapshot,
  snapshotPath,
} from "../../raft/log/snapshot.ts";
import { VoterHistory } from "../../raft/log/voter_history.ts";
import { DirectoryUnusableError } from "../../storage/manager/log_directory.ts";
import { batchesInFile } from "../../storage/segment/batches_in_file.ts";
import { LOG_SUFFIX, offsetFileName } from "../../storage/segment/file_names.ts";
import { MalformedFileError } from "../../storage/text_formats.ts";
import { CLUSTER_METADATA_TOPIC } from "../../storage/topic_partition.ts";
import { KRAFT_VERSION, unsupportedLevel } from "../features.ts";

/**
 * Throws `DirectoryUnusableError` if the metadata has an unsupported feature level or an unknown
 * record. `directory` is the parent of the metadata log.
 */
export function requireSupportedDirectory(files: FileSystem, directory: string): void {
  const scan = new MetadataScan(files);
  tryRead(() => scan.readLog(joinPath(directory, `${CLUSTER_METADATA_TOPIC}-0`)));
  if (scan.levels.size === 0) tryRead(() => scan.readSnapshot(joinPath(directory, BOOTSTRAP_FILE)));
  scan.levels.set(KRAFT_VERSION, scan.voters.latest.kraftVersion);
  const problem = unsupportedLevel(scan.levels) ?? scan.unknownRecord;
  if (problem === null) return;
  throw new DirectoryUnusableError(
    `log.dirs: cannot open ${directory}: ${problem}. Nothing was changed. This release opens ` +
      `directories with the feature levels of Kafka 3.3 to ${LATEST_RELEASE}; upgrade Takhin, or ` +
      "start the broker that wrote the directory and copy its topics (see docs/start/migrate-from-kafka.md)",
  );
}

/** Returns false if a file is missing, unreadable or corrupt, which recovery handles later (ADR 38). */
function tryRead(read: () => void): boolean {
  try {
    read();
    return true;
  } catch (error) {
    const isCorrupt = error instanceof MalformedFileError || error instanceof CorruptBatchError ||
      error instanceof DecodeError;
    if (isCorrupt || errorCodeOf(error)) return false;
    throw error;
  }
}

class MetadataScan {
  /** Only the last level of a feature applies, because the cluster may have been downgraded. */
  readonly levels = new Map<string, number>();
  readonly voters = new VoterHistory();
  unknownRecord: string | null = null;
  /** Apart from feature levels, only one record of each type and version is decoded. */
  private readonly knownFrames = new Set<number>();

  constructor(private readonly files: FileSystem) {}

  readLog(log: string): void {
    if (!this.files.exists(log)) return;
    const snapshot = listSnapshots(this.files, log).findLast((id) =>
      tryRead(() => this.readSnapshot(snapshotPath(log, id)))
    );
    const startOffset = snapshot?.endOffset ?? 0;
    const offsets = segmentOffsets(this.files, log);
    for (const [i, offset] of offsets.entries()) {
      if ((offsets[i + 1] ?? Infinity) <= startOffset) continue;
      tryRead(() =>
        this.readSegment(joinPath(log, offsetFileName(offset, LOG_SUFFIX)), startOffset)
      );
    }
  }

  readSnapshot(path: string): void {
    if (!this.files.exists(path)) return;
    const { values, quorum } = readSnapshot(this.files, path);
    this.voters.set(0, quorum);
    for (const value of values) this.readRecord(value);
  }

  private readSegment(path: string, startOffset: number): void {
    for (const { batch } of batchesInFile(this.files, path)) {
      if (batch.baseOffset < startOffset || !batch.isValid) continue;
      for (const { key, value } of readRecords(batch)) {
        if (batch.isControl) this.voters.applyControlRecord(batch.baseOffset, key![3], value!);
        else this.readRecord(value!);
      }
    }
  }

  private readRecord(value: Uint8Array): void {
    const frame = value[0] << 16 | value[1] << 8 | value[2];
    if (this.knownFrames.has(frame)) return;
    try {
      const { type, data } = decodeMetadataRecord(value);
      if (type === "FeatureLevelRecord") this.levels.set(data.name, data.featureLevel);
      else this.knownFrames.add(frame);
    } catch (error) {
      if (!(error instanceof UnknownRecordError)) throw error;
      this.unknownRecord ??= `a newer release wrote its metadata (${error.message})`;
    }
  }
}
