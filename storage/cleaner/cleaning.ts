/**
 * The input and output of a compaction job. These are plain values, because they are passed between
 * threads.
 */
import type { JobRunner, RunningJob } from "../../lib/async/jobs.ts";
import type { CompressionLevels } from "../../protocol/records/compression/compression.ts";
import type { EncryptionKeys } from "../encryption/encryption_keys.ts";
import type { ActiveProducer } from "./batch_filter.ts";
import type { CleanerSettings } from "./cleaner_settings.ts";

/** A closed segment. */
export interface SourceSegment {
  readonly baseOffset: number;
  /** The size of its log file, in bytes. */
  readonly size: number;
  /** The expected digest of its batches, if that is known. */
  readonly digest?: number | null;
}

/** The log to compact and the parameters to use. */
export interface CleaningJob {
  /** The partition directory. */
  readonly directory: string;
  /** All segments below `firstUncleanableOffset`, in offset order. */
  readonly segments: readonly SourceSegment[];
  /** The remaining segments, whose transaction indexes are also read. */
  readonly remainingBaseOffsets: readonly number[];
  /** The expected size and CRC-32C of the transaction indexes, by base offset. */
  readonly transactionIndexes?: ReadonlyMap<number, readonly [number, number] | null>;
  readonly logStartOffset: number;
  /** Everything below this offset is already compacted. */
  readonly firstDirtyOffset: number;
  /**
   * The byte position of a batch at or before `firstDirtyOffset`, in the segment that contains that
   * offset.
   */
  readonly firstDirtyPosition: number;
  readonly firstUncleanableOffset: number;
  readonly producers: readonly ActiveProducer[];
  readonly nowMs: number;
  readonly deleteRetentionMs: number;
  /** Tombstones and markers from this offset on are retained, however old they are. */
  readonly purgeLimit?: number;
  readonly segmentBytes: number;
  readonly segmentIndexBytes: number;
  readonly indexIntervalBytes: number;
  readonly compressionLevels: CompressionLevels;
  /** Whether plaintext segments are encrypted too. Encrypted segments always stay encrypted. */
  readonly encrypted: boolean;
  /** The keys to read and write the log, or null if it is not encrypted. */
  readonly keys: EncryptionKeys | null;
  readonly settings: CleanerSettings;
}

/** The result of compacting a log. */
export interface CleaningResult {
  /** Everything below this offset is now compacted. */
  readonly endOffset: number;
  readonly bytesMapped: number;
  readonly bytesRead: number;
  readonly bytesWritten: number;
  readonly recordsRead: number;
  readonly recordsWritten: number;
  /** Records that were dropped because they have no key. */
  readonly recordsWithoutKey: number;
  /** The fraction of the offset map that was used, from 0 to 1. */
  readonly mapUtilization: number;
  readonly elapsedMs: number;
}

/** A compaction in progress. If aborted, it removes any output that it has not reported yet. */
export type Cleaning = RunningJob<CleaningResult>;

/** A group of segments whose replacement is complete: the `.cleaned` files named after the first. */
export interface CleanedGroup {
  /** The segments' base offsets. */
  readonly replaced: readonly number[];
  /** The offset after the last tombstone or marker that was purged, or 0 if none was. */
  readonly purgedOffset: number;
}

/** Runs compaction jobs, one at a time. Events arrive in offset order. */
export type CleaningRunner = JobRunner<CleaningJob, CleanedGroup, CleaningResult>;
