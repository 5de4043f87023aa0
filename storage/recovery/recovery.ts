/**
 * What the event loop hands to whoever recovers a log, and what comes back: plain values, which go from
 * one thread to another.
 */
import type { JobRunner, RunningJob } from "../../lib/async/jobs.ts";
import type { RecalledBatches } from "../producer/producer_entry.ts";
import type { TopicPartition } from "../topic_partition.ts";
import type { LogDamage, ReadableEnd } from "./damage.ts";

/** One log of which more has to be read than its ends and its small files. */
export interface RecoveryJob {
  readonly partition: TopicPartition;
  /** The partition's folder. */
  readonly directory: string;
  /** The base offsets of all segments, ascending. */
  readonly baseOffsets: readonly number[];
  /** Those whose batches are checked and whose indexes are built anew. */
  readonly scanned: readonly number[];
  /** The size of what is scanned, in bytes. */
  readonly bytes: number;
  /** Everything before it was on the device: it cannot be torn. Infinity after an orderly stop. */
  readonly recoveryPoint: number;
  readonly logStartOffset: number;
  /**
   * Whether other replicas have what is committed: the log is then cut where the first thing is wrong, and
   * copied from its leader.
   */
  readonly hasCopies: boolean;
  /**
   * Whether the partition has other replicas, in sync or not. Replicas reconcile by leader epoch and
   * end offset (KIP-101), which only works if no log has a hole, so nothing after a hole is kept.
   */
  readonly isReplicated?: boolean;
  /**
   * Whether a gap between two segments after the recovery point means that a power failure shortened
   * the first one. Otherwise compaction may have left it.
   */
  readonly isGapHole?: boolean;
  readonly indexIntervalBytes: number;
  readonly segmentIndexBytes: number;
  readonly producerIdExpirationMs: number;
  readonly nowMs: number;
}

/** What became of a log. Where it is damaged, no batch of it was touched. */
export interface RecoveryResult {
  readonly damage: LogDamage | null;
  /** The end of the last valid batch of a corrupt log that is replicated. */
  readonly readableEnd?: ReadableEnd;
  /** Set if a replicated log was truncated, so it may lack records that it had before the stop. */
  readonly isTruncated?: boolean;
  /** The base offsets of segments whose indexes were built anew; they are not known to be synced. */
  readonly rewritten: readonly number[];
  /** What recovery did that is worth a line in the log, in words. */
  readonly reports: readonly string[];
  /** What the producer snapshot at the log's end does not hold. */
  readonly recalled: readonly RecalledBatches[];
}

/** A recovery that is under way. Ended early, it leaves the log as recoverable as it was. */
export type Recovery = RunningJob<RecoveryResult>;

/** Recovers one log at a time. Its events are how many bytes were read since the last one. */
export type RecoveryRunner = JobRunner<RecoveryJob, number, RecoveryResult>;
