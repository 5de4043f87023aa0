/**
 * Truncates a log and lowers the checkpoints that are ahead of it afterward. Nothing may be appended
 * before the promise resolves. Concurrent truncations share their checkpoint writes.
 */
import { KafkaError } from "../../protocol/errors.ts";
import type { DirectoryCheckpoints } from "./directory_checkpoints.ts";
import type { PartitionLog } from "../log/log.ts";
import type { LogDirectory } from "./log_directory.ts";

export interface CheckpointedTruncationOptions {
  readonly directoryOf: (log: PartitionLog) => LogDirectory | undefined;
  readonly checkpointsOf: (directory: LogDirectory) => DirectoryCheckpoints;
  /** Aborts any compaction of the log. */
  readonly stopCleaning: (log: PartitionLog) => void;
}

export class CheckpointedTruncation {
  constructor(private readonly options: CheckpointedTruncationOptions) {}

  /** Truncates a log like `PartitionLog.truncateTo`. Returns whether anything was removed. */
  async truncateTo(log: PartitionLog, offset: number): Promise<boolean> {
    if (offset >= log.logEndOffset) return await log.truncateTo(offset);
    this.prepareTruncation(log, offset);
    const isTruncated = await log.truncateTo(offset);
    await this.waitFor(log, this.checkpointsOf(log)?.lower(log));
    return isTruncated;
  }

  /**
   * Truncates a follower's log, which producers may be waiting for. Uncommitted records are
   * truncated without waiting for an fsync. After a power failure, later records may be missing or
   * corrupt, and are fetched from the leader again.
   */
  async truncateReplica(log: PartitionLog, offset: number): Promise<boolean> {
    if (offset < log.highWatermark) return await this.truncateTo(log, offset);
    if (offset >= log.logEndOffset) return await log.truncateTo(offset, false);
    this.prepareTruncation(log, offset);
    await log.truncateTo(offset, false);
    const checkpoints = this.checkpointsOf(log);
    // A recovery point beyond the new end would vouch for records that are not fsynced.
    const isBeyondEnd = checkpoints?.isRecoveryPointBeyondEnd(log) === true;
    const written = checkpoints?.lower(log, ["recoveryPoints"]);
    if (isBeyondEnd && written) log.syncs.blockAcksUntil(written);
    await this.waitFor(log, checkpoints?.lower(log, ["cleanedOffsets"]));
    return true;
  }

  /** Calls `PartitionLog.truncateFullyAndStartAt` and lowers the checkpoints. */
  async truncateFullyAndStartAt(log: PartitionLog, offset: number): Promise<void> {
    this.options.stopCleaning(log);
    this.options.directoryOf(log)?.clearCleanedOffset(log.name);
    // After a disk replacement, thousands of empty logs skip ahead to their leaders' start offsets.
    const skipsAhead = log.size === 0 && offset > log.logEndOffset;
    await log.truncateFullyAndStartAt(offset, !skipsAhead);
    await this.waitFor(log, this.checkpointsOf(log)?.lower(log));
  }

  /** If the node crashes before the cleaner offset is on disk, opening the log lowers it again. */
  private prepareTruncation(log: PartitionLog, offset: number): void {
    // The log end offset may drop below `offset` within this segment, possibly only after a
    // restart.
    const bases = [...log.segments.closed, { baseOffset: log.activeSegmentOffset }];
    const base = bases.findLast(({ baseOffset }) => baseOffset <= offset)?.baseOffset ?? 0;
    this.options.stopCleaning(log);
    this.options.directoryOf(log)?.lowerCleanedOffset(log, base);
  }

  private checkpointsOf(log: PartitionLog): DirectoryCheckpoints | undefined {
    const directory = this.options.directoryOf(log);
    return directory && this.options.checkpointsOf(directory);
  }

  /** A replica that becomes the leader meanwhile may append, but must not acknowledge yet. */
  private async waitFor(log: PartitionLog, written?: Promise<unknown> | null): Promise<void> {
    if (!written) return;
    log.syncs.blockAcksUntil(written);
    await written.catch((error) => {
      throw new KafkaError("KAFKA_STORAGE_ERROR", `Failed to checkpoint ${log.name}: ${error}`);
    });
  }
}
