/** What a log is opened with and lives in, and what it answers to an append. */
import type { ConcurrencyLimit } from "../../lib/async/concurrency_limit.ts";
import type { LeaderEpochs } from "./leader_epochs.ts";
import type { PartitionLog } from "./log.ts";
import type { LogSegments, SegmentEnvironment } from "../segment/log_segments.ts";
import type { ProducerState } from "../producer/producer_state.ts";

/** What a log needs of the world. */
export interface LogEnvironment extends SegmentEnvironment {
  /** Called when a log has bytes to be flushed. */
  readonly onDirty: (log: PartitionLog) => void;
  /** Called once when a log cannot be used any more, by its own work on the disk. */
  readonly onFailure: (log: PartitionLog, error: Error) => void;
  /** The limit on concurrent fsyncs for the log at `path`. The metadata log has none. */
  readonly syncLimitOf?: (path: string) => ConcurrencyLimit | undefined;
  /**
   * Called when the directory of a new log is created at `path`. If checkpoints still have offsets of
   * an earlier partition with this name, returns a promise that resolves once they no longer do.
   */
  readonly onCreate?: (path: string, name: string) => Promise<unknown> | null;
}

/** What loading found out about a log. */
export interface LogState {
  readonly segments: LogSegments;
  readonly logStartOffset: number;
  readonly logEndOffset: number;
  readonly recoveryPoint: number;
  readonly highWatermark: number;
  readonly leaderEpochs: LeaderEpochs;
  readonly producerState: ProducerState;
  /** Whether `partition.metadata` and the log's directory entry are known to be fsynced. */
  readonly isTopicIdDurable: boolean;
}

/** What became of an append. */
export interface AppendInfo {
  readonly firstOffset: number;
  readonly lastOffset: number;
  /** The time that the broker gave the records, or -1. */
  readonly logAppendTimeMs: number;
  readonly logStartOffset: number;
  /** Set where the batch was there already; nothing was appended then. */
  readonly duplicate: boolean;
}
