/** What replicas need from tiered storage, which is loaded only if a store is configured. */
import type { LogSlice } from "../../storage/log/log_slice.ts";
import type { AbortedRange } from "../../storage/remote/data_object.ts";
import type { BatchSearch, TimestampedOffset } from "../../storage/segment/segment_scan.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { BatchView } from "../../protocol/records/batch.ts";
import type { ReadOptions } from "./partition_reading.ts";

/** A lookup needs data from the store. It must be repeated once `done` has resolved. */
export class RemotePendingError extends KafkaError {
  override name = "RemotePendingError";

  constructor(readonly done: Promise<unknown>) {
    super("REQUEST_TIMED_OUT", "The object store must be read first");
  }
}

export class DivergedLogError extends KafkaError {
  constructor(logName: string) {
    super(
      "KAFKA_STORAGE_ERROR",
      `${logName} accepts no records, because a copy or a restore of this cluster has written to ` +
        "the object store; see /health and `takhin remote restore`",
    );
  }
}

export interface RemoteRecords {
  /** Null if the first batch exceeds the size limit. */
  readonly slice: LogSlice | null;
  readonly aborted: readonly AbortedRange[];
}

/**
 * The remote part of a partition. The lookups throw `RemotePendingError`, `UncachedError`, or
 * KAFKA_STORAGE_ERROR if the store cannot be read.
 */
export interface PartitionTier {
  /**
   * Reads from an offset below the local start. Returns "pending" if the records are not available
   * yet, and notifies the partition's watchers once they may be. Returns "local" if the store has no
   * batch between that offset and the local start. Throws KAFKA_STORAGE_ERROR for a missing or
   * corrupt object.
   */
  read(options: ReadOptions, upperOffset: number): RemoteRecords | "pending" | "local";
  /** The offset after the last uploaded record, or 0. */
  tieredEndOffset(): number;
  /** Returns the first record at or after `timestamp` that only the store has, or null. */
  findByTimestamp(timestamp: number, search: BatchSearch): TimestampedOffset | null;
  /** The largest timestamp of the records that only the store has, or -1. */
  maxTimestamp(): number;
  /**
   * Called for a batch that is out of sequence. If it may be a retry of an evicted batch, starts to
   * load the producer's earlier batches and throws REQUEST_TIMED_OUT, so that the producer retries.
   */
  requireNoRetry(batch: BatchView): void;
  /** Throws KAFKA_STORAGE_ERROR if the store has a history that the log lacks. */
  requireWritable(): void;
  /** Empties a follower's log, which then continues from the first stored boundary at or after `offset`. */
  rebuildFollower(offset: number): Promise<void>;
}
