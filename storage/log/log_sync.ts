/**
 * Fsyncs a log off the event loop (`UnifiedLog.flushUptoOffsetExclusive` in Kafka). Segments are
 * fsynced in order, so the recovery point never skips one. A queued task determines its work when
 * it starts, so a single task covers all segments that are rolled or deleted while the disk is
 * busy.
 *
 * `partition.metadata` is fsynced before any record is considered durable. So a log whose topic ID
 * was lost in a power failure holds only records that the same failure was allowed to lose.
 */
import type { Semaphore } from "../../lib/async/semaphore.ts";
import { SerialQueue } from "../../lib/async/serial_queue.ts";
import { retryWhileOutOfDescriptors } from "../../lib/fs/descriptor_retry.ts";
import { isOutOfSpace, joinPath, parentPath } from "../../lib/fs/files.ts";
import { PARTITION_METADATA, writePartitionMetadata } from "../text_formats.ts";
import type { OpenLogState } from "./open_log_state.ts";
import type { Segment } from "../segment/segment.ts";
import { syncFile } from "../segment/sync_file.ts";

export class LogSync {
  private readonly queue = new SerialQueue();
  /** Whether an fsync of the closed segments is queued and has not started. */
  private isClosedSyncQueued = false;
  /** The base offset of the last segment whose directory entries are fsynced, or -1 for none. */
  private directorySyncedOffset: number;
  /** How many writes must complete before appended records may be acknowledged. */
  private blockers = 0;
  private readonly limit: Semaphore | undefined;

  /** @param onFailure Called if an operation fails and no caller is awaiting it. */
  constructor(
    private readonly parts: OpenLogState,
    private isTopicIdDurable: boolean,
    private readonly onFailure: (error: unknown) => void,
  ) {
    const { segments, progress } = parts;
    const { baseOffset } = segments.active;
    this.directorySyncedOffset = progress.recoveryPoint > baseOffset ? baseOffset : -1;
    this.limit = parts.environment.syncLimitOf?.(segments.directory);
  }

  /** Whether appended records must not be acknowledged yet. */
  get blocksAcks(): boolean {
    return this.blockers > 0;
  }

  /** Later fsyncs of this log wait for `ready`. The log goes offline if it rejects. */
  delayUntil(ready: Promise<unknown>): Promise<unknown> {
    ready.catch(() => {}); // The queue may reach it only after it has rejected.
    const reached = this.queue.run(() => ready);
    reached.catch(this.onFailure);
    return reached;
  }

  /** Like `delayUntil`, and also blocks acknowledgments until then. */
  blockAcksUntil(ready: Promise<unknown>): void {
    this.block(this.delayUntil(ready));
  }

  private block(done: Promise<unknown>): void {
    this.blockers++;
    done.then(() => this.blockers--, this.onFailure);
  }

  /**
   * Writes `partition.metadata` once the checkpoints have dropped an earlier partition with this
   * name. Until then a restart treats the directory as a stray, so their offsets never apply to
   * this log.
   */
  writeTopicIdAfter(checkpointed: Promise<unknown>, topicId: string): void {
    const { parts } = this;
    const ready = this.delayUntil(checkpointed);
    this.block(this.run(async () => {
      await ready;
      if (parts.isReleased) return;
      writePartitionMetadata(parts.environment.files, parts.segments.directory, topicId);
    }));
  }

  /** Fsyncs the leader epoch checkpoint, if it has changed. */
  leaderEpochs(): Promise<void> {
    return this.run(() => this.parts.leaderEpochs.persistInBackground());
  }

  /**
   * Like `leaderEpochs`, but blocks acknowledgments, because the file has epochs that the log lost.
   */
  leaderEpochsBeforeAcks(): void {
    this.block(this.leaderEpochs());
  }

  /** Schedules a checkpoint write if the log start offset has moved past epochs in the file. */
  scheduleEpochStartSync(): void {
    const { leaderEpochs } = this.parts;
    if (leaderEpochs.isStartRaised) {
      this.run(() => leaderEpochs.persistStart()).catch(this.onFailure);
    }
  }

  /**
   * Queues `work`. It is retried while file descriptors or space are exhausted, and records that need an
   * fsync stay unacknowledged in the meantime.
   */
  private run(work: () => Promise<void>): Promise<void> {
    const { parts, limit } = this;
    // The logs of a topic share their config, so topics take turns however many partitions they have.
    const limited = limit === undefined ? work : () => limit.run(work, parts.segments.config);
    const attempt = async (): Promise<void> => {
      try {
        await limited();
      } catch (error) {
        // A node's log ignores this. A standalone log goes offline, which ends the retries.
        if (isOutOfSpace(error)) this.onFailure(error);
        throw error;
      }
    };
    return this.queue.run(() =>
      retryWhileOutOfDescriptors(parts.environment.clock, attempt, () => !parts.isReleased)
    );
  }

  /** Schedules an fsync of the closed segments. */
  scheduleClosedSegmentsSync(): void {
    if (this.isClosedSyncQueued) return;
    this.isClosedSyncQueued = true;
    this.run(() => {
      this.isClosedSyncQueued = false;
      return this.syncClosedSegments();
    }).catch(this.onFailure);
  }

  /** Schedules an fsync of the directory, after segment files have been replaced. */
  scheduleDirectorySync(): void {
    this.directorySyncedOffset = -1;
    this.run(() => this.syncDirectory()).catch(this.onFailure);
  }

  /** Fsyncs all records that the log contains when the queued task starts. */
  syncAll(): Promise<void> {
    return this.run(async () => {
      const { segments, extent, progress } = this.parts;
      const { active } = segments;
      const complete = progress.begin(extent);
      await this.syncClosedSegments();
      await active.syncData();
      await this.syncDirectory();
      complete();
      progress.fulfilledOffset = progress.endOffset;
    });
  }

  /**
   * Like `syncAll`, for a sync of the whole file system that is about to start. Returns a function
   * to call once that has succeeded, which returns the fsynced end offset. Returns null if the log
   * needs its own fsync, because other writes must precede it.
   */
  beginShared(): (() => number) | null {
    const { segments, extent, progress, isInUse } = this.parts;
    const { active, config } = segments;
    const isReady = isInUse && this.queue.isIdle && active.writtenSize === active.size &&
      progress.recoveryPoint >= active.baseOffset;
    // On XFS, a syncfs flushes the disk's cache only for writes that change a file's size.
    if (!isReady || config.preallocate) return null;
    progress.recordSyncRequest();
    const complete = progress.begin(extent);
    const markClean = active.beginSharedSync();
    return () => {
      markClean?.();
      complete();
      this.isTopicIdDurable = true;
      return progress.fulfilledOffset = progress.endOffset;
    };
  }

  /** Fsyncs the active segment unconditionally, after a truncation. */
  syncActiveSegment(): Promise<void> {
    this.directorySyncedOffset = -1;
    return this.run(async () => {
      await this.parts.segments.active.syncData();
      await this.syncDirectory();
    });
  }

  private async syncClosedSegments(): Promise<void> {
    const { parts } = this;
    const { progress } = parts;
    const end = parts.segments.active.baseOffset;
    if (progress.recoveryPoint >= end) return;
    const complete = progress.begin({ endOffset: end, activeSegmentOffset: end });
    // Recovery does not rebuild epochs below the recovery point.
    await parts.leaderEpochs.persistInBackground();
    await this.syncDirectory();
    for (let at = progress.recoveryPoint; at < end;) {
      const next = this.nextWritten(at);
      if (next === null || parts.isReleased) break;
      at = next.end;
      const synced = progress.begin({ endOffset: at, activeSegmentOffset: at });
      await next.segment.syncData();
      synced();
    }
    complete();
  }

  /** A new file survives a power failure only if its directory is fsynced as well. */
  private async syncDirectory(): Promise<void> {
    const { segments, environment: { files }, isReleased } = this.parts;
    const { baseOffset } = segments.active;
    const isNew = !this.isTopicIdDurable;
    if ((baseOffset <= this.directorySyncedOffset && !isNew) || isReleased) return;
    this.directorySyncedOffset = baseOffset;
    try {
      if (isNew) await syncFile(files, joinPath(segments.directory, PARTITION_METADATA));
      await files.syncDirectoryInBackground(segments.directory);
      if (isNew) await files.syncDirectoryInBackground(parentPath(segments.directory));
      this.isTopicIdDurable = true;
    } catch (error) {
      this.directorySyncedOffset = -1;
      throw error;
    }
  }

  /** Returns the first closed segment that ends after `offset` and may have data to fsync. */
  private nextWritten(offset: number): { segment: Segment; end: number } | null {
    let segment: Segment | null = null;
    for (const next of this.parts.segments) {
      const end = next.baseOffset;
      if (segment !== null && end > offset && segment.isWritten) return { segment, end };
      segment = next;
    }
    return null;
  }
}
