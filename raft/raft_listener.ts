/** The callbacks and types through which the metadata log is consumed. */
import type { BatchView } from "../protocol/records/batch.ts";
import { readRecords } from "../protocol/records/read.ts";
import type { SnapshotId } from "./log/snapshot.ts";

export interface LeaderAndEpoch {
  /** -1 if the leader is unknown. */
  readonly leaderId: number;
  readonly epoch: number;
}

/**
 * A remote leader, and the send time of the last fetch that it responded to, on the monotonic
 * clock.
 */
export interface LeaderContact {
  readonly leaderId: number;
  readonly contactMs: number;
}

/** A batch of committed records. Control batches are not delivered. */
export interface CommittedBatch {
  readonly baseOffset: number;
  readonly lastOffset: number;
  readonly epoch: number;
  readonly values: readonly Uint8Array[];
  /** The size of the batch in the log. */
  readonly sizeBytes: number;
  /** The append time, as Unix time in milliseconds. */
  readonly timestampMs: number;
}

export interface RaftListener {
  /** Replaces all records below the snapshot's end offset. */
  handleSnapshot?(id: SnapshotId, values: readonly Uint8Array[]): void;
  /** If it returns a promise, the next batch is delivered once that resolves. */
  handleCommit?(batch: CommittedBatch): void | Promise<void>;
  /** A new leader is reported after all records that earlier leaders committed. */
  handleLeaderChange?(leader: LeaderAndEpoch): void;
}

/** Converts a data batch for delivery. The values are views of the batch's bytes. */
export function committedBatch(batch: BatchView): CommittedBatch {
  return {
    baseOffset: batch.baseOffset,
    lastOffset: batch.lastOffset,
    epoch: batch.leaderEpoch,
    values: readRecords(batch).map(({ value }) => value!),
    sizeBytes: batch.size,
    timestampMs: batch.maxTimestamp,
  };
}
