/** The dependencies, initial state and append result of a `PartitionLog`. */
import type { Semaphore } from "../../lib/async/semaphore.ts";
import type { Inventory } from "../integrity/inventory.ts";
import type { LeaderEpochCache } from "./leader_epoch_cache.ts";
import type { PartitionLog } from "./log.ts";
import type { LogSegments, SegmentEnvironment } from "../segment/log_segments.ts";
import type { ProducerState } from "../producer/producer_state.ts";
import type { TopicPartition } from "../topic_partition.ts";

/** Verifies and repairs the logs of a broker (ADR 6). */
export interface RepairService {
  /** Verifies the segments that are suspect or new, and repairs any damage, in the background. */
  check(log: PartitionLog): void;
  /** The partition's current leader epoch, which no batch can exceed. */
  leaderEpochOf(partition: TopicPartition): number | undefined;
}

export interface LogEnvironment extends SegmentEnvironment {
  /** Without it, as in offline tools and the metadata log, a log has no inventory. */
  readonly repairs?: RepairService;
  /** Set in offline tools, which cannot wait for disk space. */
  readonly failsOnFullDisk?: true;
  /** Called when a log has unflushed bytes. */
  readonly onDirty: (log: PartitionLog) => void;
  /** Called once if a log goes offline because one of its disk operations failed. */
  readonly onFailure: (log: PartitionLog, error: Error) => void;
  /** The limit on concurrent fsyncs for the log at `path`. The metadata log has none. */
  readonly syncLimitOf?: (path: string) => Semaphore | undefined;
  /**
   * Called when the directory of a new log is created at `path`. If the checkpoints still contain
   * offsets of an earlier partition with this name, returns a promise that resolves once they are
   * removed.
   */
  readonly onCreate?: (path: string, name: string) => Promise<unknown> | null;
}

/** The state of a log after loading. */
export interface LogState {
  readonly segments: LogSegments;
  readonly logStartOffset: number;
  readonly logEndOffset: number;
  readonly recoveryPoint: number;
  readonly highWatermark: number;
  readonly leaderEpochs: LeaderEpochCache;
  readonly producerState: ProducerState;
  /** Whether `partition.metadata` and the log's directory entry are known to be fsynced. */
  readonly isTopicIdDurable: boolean;
  /** The names of the marker files in the log's directory (`remote_markers.ts`), if it has any. */
  readonly markers?: readonly string[];
  /** Whether the cleaner has worked on the log, perhaps under an earlier `cleanup.policy`. */
  readonly wasCompacted?: boolean;
  /** See `LogIntegrity`. */
  readonly inventory?: Inventory | null;
  readonly inventoryName?: string;
  readonly savedFiles?: readonly string[];
  readonly staleProducersFrom?: number | null;
}

/** The result of an append. */
export interface AppendInfo {
  readonly firstOffset: number;
  readonly lastOffset: number;
  /** The timestamp that the broker assigned, or -1 for CreateTime. */
  readonly logAppendTimeMs: number;
  readonly logStartOffset: number;
  /** True if the batch was already in the log, in which case nothing was appended. */
  readonly duplicate: boolean;
}
