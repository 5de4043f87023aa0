/** What whoever follows the metadata log is told. */
import type { BatchView } from "../protocol/records/batch.ts";
import { readRecords } from "../protocol/records/read.ts";
import type { SnapshotId } from "./log/snapshot.ts";

export interface LeaderAndEpoch {
  /** -1 where no leader is known. */
  readonly leaderId: number;
  readonly epoch: number;
}

/** Another node that leads or led, and when it was asked what it last answered, on the monotonic clock. */
export interface HeardLeader {
  readonly leaderId: number;
  readonly heardMs: number;
}

/** Records that are committed, in order; control records are left out. */
export interface CommittedBatch {
  readonly baseOffset: number;
  readonly lastOffset: number;
  readonly epoch: number;
  readonly values: readonly Uint8Array[];
  /** The size of the batch in the log. */
  readonly sizeBytes: number;
  /** When it was appended, in milliseconds since 1970. */
  readonly timestampMs: number;
}

/** Has methods for what it wants to be told. */
export interface RaftListener {
  /** Everything before the snapshot's end, instead of its records. */
  handleSnapshot?(id: SnapshotId, values: readonly Uint8Array[]): void;
  /** The next batch comes once the promise is fulfilled, if there is one. */
  handleCommit?(batch: CommittedBatch): void | Promise<void>;
  /** A leader comes after all that earlier ones have committed. */
  handleLeaderChange?(leader: LeaderAndEpoch): void;
}

/** What a batch of the log that is no control batch is delivered as; views of its bytes. */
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
