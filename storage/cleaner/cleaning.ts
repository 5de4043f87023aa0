/**
 * What the event loop hands to whoever compacts a log, and what comes back: plain values, which go
 * from one thread to another.
 */
import type { JobRunner, RunningJob } from "../../lib/async/jobs.ts";
import type { CompressionLevels } from "../../protocol/records/compression/compression.ts";
import type { EncryptionKeys } from "../encryption/encryption_keys.ts";
import type { KnownProducer } from "./batch_filter.ts";
import type { CleanerSettings } from "./cleaner_settings.ts";

/** A segment of the log that is not written any more. */
export interface SourceSegment {
  readonly baseOffset: number;
  /** The size of its log file, in bytes. */
  readonly size: number;
}

/** One log to be compacted, and how. */
export interface CleaningJob {
  /** The partition's folder. */
  readonly directory: string;
  /** All segments before `firstUncleanableOffset`, ascending. */
  readonly segments: readonly SourceSegment[];
  /** Segments from there on: the indexes of aborted transactions of theirs are read as well. */
  readonly laterBaseOffsets: readonly number[];
  readonly logStartOffset: number;
  /** Everything before it is compacted already. */
  readonly firstDirtyOffset: number;
  /** The beginning of a batch at or before it, in bytes, in the segment that it lies in. */
  readonly firstDirtyPosition: number;
  readonly firstUncleanableOffset: number;
  readonly producers: readonly KnownProducer[];
  readonly nowMs: number;
  readonly deleteRetentionMs: number;
  readonly segmentBytes: number;
  readonly segmentIndexBytes: number;
  readonly indexIntervalBytes: number;
  readonly compressionLevels: CompressionLevels;
  /** Whether plaintext segments are encrypted too. Encrypted segments always stay encrypted. */
  readonly encrypted: boolean;
  /** What it takes to read and write the log; null where it is not encrypted. */
  readonly keys: EncryptionKeys | null;
  readonly settings: CleanerSettings;
}

/** What became of a log that was compacted. */
export interface CleaningResult {
  /** Everything before it is compacted now. */
  readonly endOffset: number;
  readonly bytesMapped: number;
  readonly bytesRead: number;
  readonly bytesWritten: number;
  readonly recordsRead: number;
  readonly recordsWritten: number;
  /** Records without a key, which were dropped. */
  readonly recordsWithoutKey: number;
  /** The share of the map that was filled, from 0 to 1. */
  readonly mapUtilization: number;
  readonly elapsedMs: number;
}

/** A cleaning that is under way; ended early, it removes what it wrote and nobody has taken over. */
export type Cleaning = RunningJob<CleaningResult>;

/**
 * Does the reading, mapping and writing, one log at a time. Its events are, in order, the base offsets
 * of segments whose replacement is written: the `.cleaned` files that have the first one's.
 */
export type CleaningRunner = JobRunner<CleaningJob, readonly number[], CleaningResult>;
