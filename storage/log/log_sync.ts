/**
 * Brings a log to the device, off the event loop: one segment after the other, in order, so that "on the
 * device up to" never skips one. What there is to do is looked up when its turn comes: however many
 * segments are rolled, and deleted again, while the device is busy, one sync is to come for all of them
 * (`UnifiedLog.flushUptoOffsetExclusive` in Kafka).
 *
 * `partition.metadata` is fsynced before any record counts as durable. So a log whose topic ID was lost
 * in a power failure holds only records that the same failure was allowed to lose.
 */
import type { ConcurrencyLimit } from "../../lib/async/concurrency_limit.ts";
import { OneAtATime } from "../../lib/async/serial_queue.ts";
import { retryWhileOutOfDescriptors } from "../../lib/fs/descriptor_retry.ts";
import { joinPath, parentPath } from "../../lib/fs/files.ts";
import { PARTITION_METADATA, writePartitionMetadata } from "../text_formats.ts";
import type { LogParts } from "./log_parts.ts";
import type { Segment } from "../segment/segment.ts";
import { syncFile } from "../segment/sync_file.ts";

export class LogSync {
  private readonly queue = new OneAtATime();
  /** Whether a sync of closed segments is to come that has not begun. */
  private isWaiting = false;
  /** Up to this segment the log's folder is on the device, with the names of all files; -1: nothing is. */
  private namedOffset: number;
  /** How many writes must complete before appended records may be acknowledged. */
  private blockers = 0;
  private readonly limit: ConcurrencyLimit | undefined;

  /** @param onFailure Told of what fails where nobody waits for it. */
  constructor(
    private readonly parts: LogParts,
    private isTopicIdDurable: boolean,
    private readonly onFailure: (error: unknown) => void,
  ) {
    const { segments, device } = parts;
    const { baseOffset } = segments.active;
    this.namedOffset = device.recoveryPoint > baseOffset ? baseOffset : -1;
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

  /** The same, and no record is acknowledged until then. */
  blockAcksUntil(ready: Promise<unknown>): void {
    this.block(this.delayUntil(ready));
  }

  private block(done: Promise<unknown>): void {
    this.blockers++;
    done.then(() => this.blockers--, this.onFailure);
  }

  /**
   * Writes `partition.metadata` once the checkpoints have dropped an earlier partition with this name.
   * Until then a restart treats the directory as a stray, so their offsets never apply to this log.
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

  /** The same, and no record is acknowledged until then: the file has epochs that the log has lost. */
  leaderEpochsBeforeAcks(): void {
    this.block(this.leaderEpochs());
  }

  /** The same if the log start offset has moved past epochs in the file. */
  leaderEpochsStartSoon(): void {
    const { leaderEpochs } = this.parts;
    if (leaderEpochs.isStartRaised) {
      this.run(() => leaderEpochs.persistStart()).catch(this.onFailure);
    }
  }

  /**
   * Does one thing after the other. Where descriptors are short it is tried until there are some: what is
   * not on the device is not acknowledged meanwhile.
   */
  private run(work: () => Promise<void>): Promise<void> {
    const { parts, limit } = this;
    const limited = limit === undefined ? work : () => limit.run(work);
    return this.queue.run(() =>
      retryWhileOutOfDescriptors(parts.environment.clock, limited, () => !parts.isReleased)
    );
  }

  /** Brings the closed segments to the device a little later. */
  closedSegmentsSoon(): void {
    if (this.isWaiting) return;
    this.isWaiting = true;
    this.run(() => {
      this.isWaiting = false;
      return this.bringClosed();
    }).catch(this.onFailure);
  }

  /** Brings the names of the log's files to the device a little later: some were replaced. */
  namesSoon(): void {
    this.namedOffset = -1;
    this.run(() => this.bringNames()).catch(this.onFailure);
  }

  /** Brings everything to the device that the log has when its turn comes. */
  everything(): Promise<void> {
    return this.run(async () => {
      const { segments, extent, device } = this.parts;
      const { active } = segments;
      const ended = device.begin(extent);
      await this.bringClosed();
      await active.syncData();
      await this.bringNames();
      ended();
    });
  }

  /** Brings the active segment to the device, whatever is known of it: it was cut. */
  activeSegment(): Promise<void> {
    this.namedOffset = -1;
    return this.run(async () => {
      await this.parts.segments.active.syncData();
      await this.bringNames();
    });
  }

  private async bringClosed(): Promise<void> {
    const { parts } = this;
    const { device } = parts;
    const end = parts.segments.active.baseOffset;
    if (device.recoveryPoint >= end) return;
    const ended = device.begin({ endOffset: end, activeSegmentOffset: end });
    // Recovery looks for no epoch before its point.
    await parts.leaderEpochs.persistInBackground();
    await this.bringNames();
    for (let at = device.recoveryPoint; at < end;) {
      const next = this.nextWritten(at);
      if (next === null || parts.isReleased) break;
      at = next.end;
      const synced = device.begin({ endOffset: at, activeSegmentOffset: at });
      await next.segment.syncData();
      synced();
    }
    ended();
  }

  /** A new file is only there after a power loss if its directory is on the device, too. */
  private async bringNames(): Promise<void> {
    const { segments, environment: { files }, isReleased } = this.parts;
    const { baseOffset } = segments.active;
    const isNew = !this.isTopicIdDurable;
    if ((baseOffset <= this.namedOffset && !isNew) || isReleased) return;
    this.namedOffset = baseOffset;
    try {
      if (isNew) await syncFile(files, joinPath(segments.directory, PARTITION_METADATA));
      await files.syncDirectoryInBackground(segments.directory);
      if (isNew) await files.syncDirectoryInBackground(parentPath(segments.directory));
      this.isTopicIdDurable = true;
    } catch (error) {
      this.namedOffset = -1;
      throw error;
    }
  }

  /** The first closed segment that reaches beyond `offset` and has something for the device. */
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
