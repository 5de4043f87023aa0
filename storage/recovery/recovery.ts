/**
 * The input and output of a recovery job. These are plain values, because they are passed between
 * threads.
 */
import type { JobRunner, RunningJob } from "../../lib/async/jobs.ts";
import type { RecentBatches } from "../producer/producer_entry.ts";
import type { ProducerSnapshot } from "../producer/producer_snapshots.ts";
import type { EpochEntry } from "../text_formats.ts";
import type { TopicPartition } from "../topic_partition.ts";
import type { Inventory } from "../integrity/inventory.ts";
import type { UnwrittenIndexes } from "../segment/segment_indexes.ts";
import type { DamagedRange } from "../segment/segment_integrity.ts";
import type { LogCorruption, ReadableEnd } from "./corruption.ts";
import type { Facts, ReplicaFacts } from "./recovery_table.ts";

/** A log that cannot be loaded from its metadata files and the ends of its segments alone. */
export interface RecoveryJob extends ReplicaFacts, Pick<Facts, "isMirror" | "isCompacted"> {
  readonly partition: TopicPartition;
  /** The partition directory. */
  readonly directory: string;
  /** The base offsets of all segments, ascending. */
  readonly baseOffsets: readonly number[];
  /** The base offsets of the segments to validate and reindex. */
  readonly scanned: readonly number[];
  /** The files in the directory, if they are known. A job that is run again must omit them. */
  readonly names?: ReadonlySet<string>;
  /** The number of bytes to scan. */
  readonly bytes: number;
  /**
   * Everything below this offset was fsynced and cannot be torn. Infinity after a clean shutdown.
   */
  readonly recoveryPoint: number;
  readonly logStartOffset: number;
  /** Whether the log may start before its first segment. */
  readonly isTiered?: boolean;
  /** Whether the recovery point is from a checkpoint that is written before every compaction. */
  readonly isRecoveryPointCurrent?: boolean;
  /** Set if the open log repairs corruption. */
  readonly repair?: RepairInput;
  readonly indexIntervalBytes: number;
  readonly segmentIndexBytes: number;
  readonly producerIdExpirationMs: number;
  readonly nowMs: number;
}

/** What is known about a log that repairs corruption once it is open (ADR 6). */
export interface RepairInput {
  readonly inventory: Inventory | null;
  readonly leaderEpochMax?: number;
  /** The checkpointed high watermark. */
  readonly highWatermark: number;
  /** The base offsets of the segments whose transaction indexes match the inventory. */
  readonly intactTransactions: readonly number[];
}

/** The corruption that recovery has left for the open log to repair. */
export interface RepairOutput {
  /** The part of the inventory that still holds. */
  readonly inventory: Inventory | null;
  /** By base offset. */
  readonly damage: ReadonlyMap<number, readonly DamagedRange[]>;
  /** The base offsets of the segments whose transaction indexes depend on damaged batches. */
  readonly staleTransactions: readonly number[];
  /** See `Inventory`. */
  readonly staleProducersFrom: number | null;
}

/** The result of recovering a log. If it is corrupt, none of its batches was modified. */
export interface RecoveryResult {
  readonly corruption: LogCorruption | null;
  readonly repair?: RepairOutput;
  /** The end of the last valid batch of a corrupt log that is replicated. */
  readonly readableEnd?: ReadableEnd;
  /**
   * Set if a replicated log was truncated, so it may lack records that it had before the restart.
   */
  readonly isTruncated?: boolean;
  /** The base offsets of segments whose indexes were rebuilt. These may not be fsynced yet. */
  readonly rewritten: readonly number[];
  /** The leader epochs after the recovery point that the checkpoint file still lacks. */
  readonly unwrittenEpochs?: readonly EpochEntry[];
  /** The producer state at the log end offset, if recovery has not written it to a file. */
  readonly unwrittenSnapshot?: ProducerSnapshot;
  /** The index entries of the active segment, if recovery has not written them. */
  readonly unwrittenIndexes?: UnwrittenIndexes;
  /** The job's `names`, if the log has the same segments, snapshots and inventory as before. */
  readonly names?: ReadonlySet<string>;
  /** Log messages that describe what recovery changed. */
  readonly reports: readonly string[];
  /** The recent batches of each producer that the snapshot at the log end offset does not store. */
  readonly recentBatches: readonly RecentBatches[];
}

/** A recovery in progress. If aborted, the log remains recoverable. */
export type Recovery = RunningJob<RecoveryResult>;

/** Recovers one log at a time. Each event is the number of bytes read since the previous event. */
export type RecoveryRunner = JobRunner<RecoveryJob, number, RecoveryResult>;
