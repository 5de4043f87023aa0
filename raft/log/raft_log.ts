/**
 * The metadata log and its snapshots (`KafkaRaftLog`): recovery, snapshot creation and retention.
 *
 * The log starts at offset 0 or at a snapshot's end offset, and is contiguous from every retained
 * snapshot to the log end. Retention deletes only records that a retained snapshot covers.
 */
import type { Clock, Timer } from "../../lib/async/clock.ts";
import type { FileSystem } from "../../lib/fs/files.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { UncachedError } from "../../storage/segment/nonblocking_read.ts";
import { batchesOf } from "../../protocol/records/read.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import type { LogEnvironment } from "../../storage/log/log_environment.ts";
import { loadLog } from "../../storage/log/log_loader.ts";
import { DELETED_SUFFIX, segmentPaths } from "../../storage/segment/file_names.ts";
import { CLUSTER_METADATA_TOPIC } from "../../storage/topic_partition.ts";
import { findStart, type RestoredSnapshot } from "./log_start.ts";
import type { MetadataLogConfig } from "./metadata_log_config.ts";
import type { VoterConfiguration } from "./voter_history.ts";
import {
  compareSnapshots,
  listLeftovers,
  listSnapshots,
  readSnapshotTimestamp,
  type SnapshotId,
  snapshotPath,
} from "./snapshot.ts";
import { SnapshotWriter } from "./snapshot_writer.ts";

/** The topic id of the metadata log (`Uuid.METADATA_TOPIC_ID`). */
export const METADATA_TOPIC_ID = "AAAAAAAAAAAAAAAAAAAAAQ";

/** The read size during replay, in bytes. */
const REPLAY_BYTES = 1024 * 1024;

export interface SnapshotChunk {
  /** The size of the entire snapshot file. */
  readonly sizeBytes: number;
  readonly bytes: Uint8Array;
}

export interface RaftLogOptions {
  /** The metadata log directory. */
  readonly directory: string;
  readonly files: FileSystem;
  readonly clock: Clock;
  readonly logEnvironment: LogEnvironment;
  readonly config: MetadataLogConfig;
  readonly logger: LogOutput;
}

export class RaftLog {
  private readonly log: PartitionLog;
  /** Oldest first. */
  private snapshots: SnapshotId[];
  private readonly removalTimers = new Set<Timer>();
  /** The first offset after the restored snapshot. */
  private readonly replayOffset: number;
  private restored: RestoredSnapshot | null;

  /**
   * Opens the log. Throws `MalformedFileError`, with repair instructions, if metadata is missing or
   * corrupt.
   */
  constructor(private readonly options: RaftLogOptions) {
    const { files, directory, logger } = options;
    files.createDirectory(directory);
    const start = findStart(files, directory);
    this.restored = start.snapshot;
    if (start.tornTail !== null) this.truncateSegment(start.tornTail.path, start.tornTail.position);
    for (const baseOffset of start.unusableSegments) {
      logger.warn("recovery: deleting a segment past the log end offset", { baseOffset });
      for (const path of segmentPaths(directory, baseOffset)) files.remove(path);
    }
    this.log = loadLog(options.logEnvironment, {
      partition: { topic: CLUSTER_METADATA_TOPIC, partition: 0 },
      directory,
      topicId: METADATA_TOPIC_ID,
      config: options.config.log,
      // Validate the records that will be replayed.
      clean: false,
      logStartOffset: start.logStartOffset,
      recoveryPoint: start.snapshot?.id.endOffset ?? 0,
      highWatermark: start.snapshot?.id.endOffset ?? 0,
      report: (message) => logger.warn(`recovery: ${message}`, { log: "metadata" }),
    });
    for (const path of listLeftovers(files, directory)) files.remove(path);
    for (const { id, reason } of start.corrupt) {
      logger.warn("recovery: skipping a corrupt snapshot", { reason });
      this.markDeleted(id);
    }
    for (const id of listSnapshots(files, directory)) {
      if (id.endOffset < this.log.logStartOffset) files.remove(snapshotPath(directory, id));
    }
    this.snapshots = listSnapshots(files, directory);
    this.replayOffset = this.restored?.id.endOffset ?? this.log.logStartOffset;
  }

  /**
   * Truncates a segment before a page that was lost in a power failure. The next fsync makes this
   * durable.
   */
  private truncateSegment(path: string, position: number): void {
    const { files, logger } = this.options;
    logger.warn("recovery: truncating the metadata log at a page lost in a power failure", {
      path,
    });
    const file = files.openWrite(path);
    try {
      file.truncate(position);
    } finally {
      file.close();
    }
  }

  /**
   * Returns the snapshot that was loaded at startup, or null, and releases it because it may be
   * large.
   */
  takeRestored(): RestoredSnapshot | null {
    const { restored } = this;
    this.restored = null;
    return restored;
  }

  /**
   * The log start offset, and the epoch of the record before it, which is that of the oldest
   * snapshot.
   */
  get start(): SnapshotId {
    const { logStartOffset: endOffset } = this.log;
    return { endOffset, epoch: endOffset === 0 ? 0 : this.snapshots[0].epoch };
  }

  get endOffset(): number {
    return this.log.logEndOffset;
  }

  /** The epoch of the last record or of the latest snapshot, or 0 if there is neither. */
  get lastEpoch(): number {
    return Math.max(this.log.leaderEpochs.latestEpoch, this.latestSnapshot?.epoch ?? 0);
  }

  /**
   * Returns the end of the largest epoch that is less than or equal to `epoch`, or `start` if there
   * is none.
   */
  endOffsetForEpoch(epoch: number): SnapshotId {
    const { leaderEpochs, logEndOffset } = this.log;
    const entries = leaderEpochs.all;
    const at = entries.findLastIndex((entry) => entry.epoch <= epoch);
    if (at < 0) return this.start;
    return { epoch: entries[at].epoch, endOffset: entries[at + 1]?.startOffset ?? logEndOffset };
  }

  get latestSnapshot(): SnapshotId | null {
    return this.snapshots.at(-1) ?? null;
  }

  append(batch: Uint8Array): void {
    this.log.appendAssigned(batch);
  }

  /** Fsyncs the log off the event loop. Returns the offset up to which it is durable. */
  async sync(): Promise<number> {
    this.log.flush();
    return await this.log.sync();
  }

  /**
   * Truncates the log to `endOffset` immediately, and resolves once that is durable. The caller
   * must not append until then. Throws `RangeError` if it would remove committed records.
   */
  async truncate(endOffset: number): Promise<void> {
    const { highWatermark } = this.log;
    if (endOffset < highWatermark) {
      throw new RangeError(
        `Attempt to truncate to offset ${endOffset}, which is below the current high ` +
          `watermark ${highWatermark}`,
      );
    }
    await this.log.truncateTo(endOffset);
  }

  /**
   * Reads complete batches from `offset`, up to `bytesMax` but at least one, or returns null at the
   * log end. The bytes are copied because the log may be truncated before they are sent.
   */
  read(offset: number, bytesMax: number): Uint8Array | null {
    const slice = this.log.read(offset, bytesMax, this.log.logEndOffset, true);
    if (slice === null) return null;
    const bytes = new Uint8Array(slice.byteLength);
    slice.copyTo(bytes, 0);
    return bytes;
  }

  /**
   * Loads what `read` needs into the page cache, or returns null if it is already there. Never
   * fails, because `read` reports the same errors.
   */
  preload(offset: number, bytesMax: number): Promise<unknown> | null {
    const { log } = this;
    const loading = log.newRead().run(() => {
      if (!log.isInUse || offset < log.logStartOffset || offset >= log.logEndOffset) return;
      try {
        const slice = log.read(offset, bytesMax, log.logEndOffset, true);
        if (slice !== null) log.requireCached(slice);
      } catch (error) {
        if (error instanceof UncachedError) throw error;
      }
    });
    return loading instanceof Promise ? loading : null;
  }

  /** Like `preload`, for all segments. */
  async preloadAll(): Promise<void> {
    const { log } = this;
    const closedOffsets = log.segments.closed.map(({ baseOffset }) => baseOffset);
    for (const offset of [...closedOffsets, log.activeSegmentOffset]) {
      await this.preload(Math.max(offset, log.logStartOffset), Infinity);
    }
  }

  /** Reads a chunk of a snapshot file, or resolves to null if the snapshot does not exist. */
  async readSnapshotChunk(
    id: SnapshotId,
    position: number,
    bytesMax: number,
  ): Promise<SnapshotChunk | null> {
    const { files, directory } = this.options;
    if (!this.snapshots.some((other) => compareSnapshots(other, id) === 0)) return null;
    const file = files.openRead(snapshotPath(directory, id));
    try {
      const sizeBytes = file.size();
      const bytes = new Uint8Array(Math.max(0, Math.min(bytesMax, sizeBytes - position)));
      await file.readInBackground(bytes, position);
      return { sizeBytes, bytes };
    } finally {
      file.close();
    }
  }

  /**
   * Replaces the log with a snapshot, which `install` moves into the directory. The log then starts
   * and ends at the snapshot's end offset. The caller must not append until this resolves.
   */
  async restartFrom(id: SnapshotId, install: () => Promise<void>): Promise<void> {
    // Uncommitted records may conflict with the snapshot, and after a crash they would pass for its
    // prefix.
    await this.log.truncateTo(this.log.highWatermark);
    await install();
    await this.log.truncateFullyAndStartAt(id.endOffset);
    const older = this.snapshots;
    this.snapshots = [id];
    for (const each of older) this.markDeleted(each);
  }

  raiseHighWatermark(offset: number): void {
    this.log.raiseHighWatermark(offset);
  }

  /** Yields the batches from an offset, by default those after the restored snapshot. */
  *batches(from = this.replayOffset): Generator<BatchView> {
    const { log } = this;
    let offset = from;
    while (offset < log.logEndOffset) {
      // The log start offset may have advanced since the previous read.
      const bytes = this.read(Math.max(offset, log.logStartOffset), REPLAY_BYTES);
      if (bytes === null) return;
      for (const batch of batchesOf(bytes)) {
        yield batch;
        offset = batch.nextOffset;
      }
    }
  }

  /**
   * Starts a snapshot of all records below `id.endOffset`. Returns null if it already exists or is
   * below the log start offset. Throws `RangeError` if the offset is uncommitted or not batch
   * aligned.
   */
  createSnapshot(
    id: SnapshotId,
    lastContainedLogTimestamp: number,
    quorum: VoterConfiguration,
  ): SnapshotWriter | null {
    const { files, directory, clock } = this.options;
    const exists = this.snapshots.some((other) => compareSnapshots(other, id) === 0);
    if (exists || id.endOffset < this.log.logStartOffset) return null;
    this.requireCommitted(id);
    return new SnapshotWriter({
      files,
      directory,
      id,
      lastContainedLogTimestamp,
      quorum,
      nowMs: clock.now(),
      onFrozen: () => {
        // The leader's snapshot may have replaced the log while this one was being written.
        if (id.endOffset < this.log.logStartOffset) return this.markDeleted(id);
        this.snapshots = [...this.snapshots, id].sort(compareSnapshots);
        this.clean();
      },
    });
  }

  private requireCommitted({ endOffset, epoch }: SnapshotId): void {
    const { log } = this;
    const epochEnd = log.leaderEpochs.endOffsetFor(epoch, log.logEndOffset);
    const isCommitted = endOffset <= log.highWatermark && epochEnd.epoch === epoch &&
      endOffset <= epochEnd.endOffset;
    const next = isCommitted ? log.read(endOffset, 1, log.logEndOffset, true) : null;
    if (next === null) {
      if (isCommitted) return;
      throw new RangeError(
        `Cannot create a snapshot: offset ${endOffset} of epoch ${epoch} is not committed`,
      );
    }
    const batch = new Uint8Array(next.byteLength);
    next.copyTo(batch, 0);
    const { baseOffset } = new BatchView(batch);
    if (baseOffset === endOffset) return;
    throw new RangeError(
      `Cannot create snapshot at offset (${endOffset}) because it is not batch aligned. The ` +
        `batch containing the requested offset has a base offset of (${baseOffset})`,
    );
  }

  /**
   * Applies retention: deletes the oldest snapshots, and the segments before the oldest remaining
   * one. The latest snapshot and the log after it are always retained.
   */
  clean(): void {
    const { retentionBytes, retentionMs } = this.options.config;
    try {
      if (retentionBytes >= 0) this.deleteWhile(() => this.size > retentionBytes, "size");
      if (retentionMs >= 0) this.deleteWhile((oldest) => this.ageOf(oldest) > retentionMs, "age");
    } catch (error) {
      this.options.logger.error("failed to clean the metadata log", { error: String(error) });
    }
  }

  /** The combined size of the segments and snapshots, in bytes. */
  private get size(): number {
    const { files, directory } = this.options;
    const sizeOf = (id: SnapshotId) => files.status(snapshotPath(directory, id))?.size ?? 0;
    return this.snapshots.reduce((sum, id) => sum + sizeOf(id), this.log.size);
  }

  /** Returns the age of the last record that a snapshot covers, in milliseconds. */
  private ageOf(id: SnapshotId): number {
    const { files, directory, clock } = this.options;
    return clock.now() - readSnapshotTimestamp(files, snapshotPath(directory, id));
  }

  private deleteWhile(exceedsRetention: (oldest: SnapshotId) => boolean, reason: string): void {
    while (this.snapshots.length >= 2 && exceedsRetention(this.snapshots[0])) {
      const [oldest, next] = this.snapshots;
      // Advance the log start offset first, because the oldest snapshot is needed until then.
      this.log.raiseLogStart(next.endOffset);
      this.log.onStartCheckpointed();
      this.snapshots = this.snapshots.slice(1);
      this.markDeleted(oldest);
      this.options.logger.info("deleted old metadata snapshot", { ...oldest, reason });
    }
  }

  /**
   * Renames a snapshot file now and removes it after a delay, because it may still have readers.
   */
  private markDeleted(id: SnapshotId): void {
    const { files, directory, clock, config, logger } = this.options;
    const path = snapshotPath(directory, id);
    files.rename(path, path + DELETED_SUFFIX);
    const timer = clock.schedule(config.deleteDelayMs, () => {
      this.removalTimers.delete(timer);
      files.removeInBackground(path + DELETED_SUFFIX).catch((error) => {
        logger.warn("failed to delete old metadata snapshot", { path, error: String(error) });
      });
    });
    this.removalTimers.add(timer);
  }

  /** The next startup removes the remaining files. */
  private cancelRemovals(): void {
    for (const timer of this.removalTimers) timer.cancel();
    this.removalTimers.clear();
  }

  /** Closes the log cleanly. */
  async close(): Promise<void> {
    this.cancelRemovals();
    await this.log.close();
  }

  /** Releases resources without writing, to simulate a crash in tests. */
  abandon(): void {
    this.cancelRemovals();
    this.log.abandon();
  }
}
