/**
 * The metadata log with its snapshots (`KafkaRaftLog`): what a start begins from, new snapshots, and
 * the deletion of what old ones stand for.
 *
 * The log begins at offset 0 or where one of the snapshots ends, and reaches from every snapshot that
 * is kept to its end. Only what a snapshot that is kept stands for is ever deleted from it.
 */
import type { Clock, Timer } from "../../lib/async/clock.ts";
import type { FileSystem } from "../../lib/fs/files.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { batchesOf } from "../../protocol/records/read.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import type { LogEnvironment } from "../../storage/log/log_environment.ts";
import { loadLog } from "../../storage/log/log_loader.ts";
import { DELETED_SUFFIX, segmentPaths } from "../../storage/segment/file_names.ts";
import { CLUSTER_METADATA_TOPIC } from "../../storage/topic_partition.ts";
import { findStart, type RestoredSnapshot } from "./log_start.ts";
import type { MetadataLogConfig } from "./metadata_log_config.ts";
import type { Quorum } from "./voter_history.ts";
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

/** How much of the log is read at once when it is replayed, in bytes. */
const REPLAY_BYTES = 1024 * 1024;

export interface SnapshotPart {
  /** Of the whole file. */
  readonly sizeBytes: number;
  readonly bytes: Uint8Array;
}

export interface RaftLogOptions {
  /** The metadata log's own folder. */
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
  private readonly doomed = new Set<Timer>();
  /** Where the log goes on after the snapshot that was restored. */
  private readonly replayOffset: number;
  private restored: RestoredSnapshot | null;

  /**
   * Opens the log in its folder.
   * Throws `MalformedFileError`, with the remedy, where decisions are missing or damaged.
   */
  constructor(private readonly options: RaftLogOptions) {
    const { files, directory, logger } = options;
    files.makeDirectory(directory);
    const start = findStart(files, directory);
    this.restored = start.snapshot;
    if (start.lostEnd !== null) this.cut(start.lostEnd.path, start.lostEnd.position);
    for (const baseOffset of start.voidSegments) {
      logger.warn("recovery: removing a segment that holds nothing that counts", { baseOffset });
      for (const path of segmentPaths(directory, baseOffset)) files.remove(path);
    }
    this.log = loadLog(options.logEnvironment, {
      partition: { topic: CLUSTER_METADATA_TOPIC, partition: 0 },
      directory,
      topicId: METADATA_TOPIC_ID,
      config: options.config.log,
      // What is replayed is checked as well.
      clean: false,
      logStartOffset: start.logStartOffset,
      recoveryPoint: start.snapshot?.id.endOffset ?? 0,
      highWatermark: start.snapshot?.id.endOffset ?? 0,
      report: (message) => logger.warn(`recovery: ${message}`, { log: "metadata" }),
    });
    for (const path of listLeftovers(files, directory)) files.remove(path);
    for (const { id, reason } of start.damaged) {
      logger.warn("recovery: a damaged snapshot is left out", { reason });
      this.markDeleted(id);
    }
    for (const id of listSnapshots(files, directory)) {
      if (id.endOffset < this.log.logStartOffset) files.remove(snapshotPath(directory, id));
    }
    this.snapshots = listSnapshots(files, directory);
    this.replayOffset = this.restored?.id.endOffset ?? this.log.logStartOffset;
  }

  /** Ends a segment before a page that a power loss has left out; the next sync brings that to the device. */
  private cut(path: string, position: number): void {
    const { files, logger } = this.options;
    logger.warn("recovery: the metadata log ends where a power loss has left a page out", { path });
    const file = files.openWrite(path);
    try {
      file.truncate(position);
    } finally {
      file.close();
    }
  }

  /** The snapshot that the log goes on from, once: it may be large. Null where there is none. */
  takeRestored(): RestoredSnapshot | null {
    const { restored } = this;
    this.restored = null;
    return restored;
  }

  /** Where the log begins, and the epoch of what lies before: that is in the oldest snapshot. */
  get start(): SnapshotId {
    const { logStartOffset: endOffset } = this.log;
    return { endOffset, epoch: endOffset === 0 ? 0 : this.snapshots[0].epoch };
  }

  get endOffset(): number {
    return this.log.logEndOffset;
  }

  /** The epoch of the last record, or of what the snapshot holds; 0 for none. */
  get lastEpoch(): number {
    return Math.max(this.log.leaderEpochs.latestEpoch, this.latestSnapshot?.epoch ?? 0);
  }

  /** The end of the newest epoch that is not newer than `epoch`; where there is none, `start`. */
  endOf(epoch: number): SnapshotId {
    const { leaderEpochs, logEndOffset } = this.log;
    const known = leaderEpochs.all;
    const at = known.findLastIndex((entry) => entry.epoch <= epoch);
    if (at < 0) return this.start;
    return { epoch: known[at].epoch, endOffset: known[at + 1]?.startOffset ?? logEndOffset };
  }

  get latestSnapshot(): SnapshotId | null {
    return this.snapshots.at(-1) ?? null;
  }

  append(batch: Uint8Array): void {
    this.log.appendAssigned(batch);
  }

  /** Brings everything to the device, off the event loop. Returns up to where all is there then. */
  async sync(): Promise<number> {
    this.log.flush();
    return await this.log.sync();
  }

  /**
   * Cuts the log at once so that it ends at `endOffset`; on the device it is cut when this fulfils, and
   * nothing may be appended before. Throws `RangeError` where committed records would go.
   */
  async truncate(endOffset: number): Promise<void> {
    const { highWatermark } = this.log;
    if (endOffset < highWatermark) {
      throw new RangeError(
        `The metadata log cannot end at ${endOffset}: all before ${highWatermark} is committed`,
      );
    }
    await this.log.truncateTo(endOffset);
  }

  /**
   * Whole batches from `offset` on, as many as fit, and one at least; null where there is none. They are
   * copied, as the log may be cut before they are sent.
   */
  read(offset: number, bytesMax: number): Uint8Array | null {
    const slice = this.log.read(offset, bytesMax, this.log.logEndOffset, true);
    if (slice === null) return null;
    const bytes = new Uint8Array(slice.byteLength);
    slice.copyTo(bytes, 0);
    return bytes;
  }

  /** A part of a snapshot's file; null where it is not there, or not any more. */
  readSnapshotPart(id: SnapshotId, position: number, bytesMax: number): SnapshotPart | null {
    const { files, directory } = this.options;
    if (!this.snapshots.some((known) => compareSnapshots(known, id) === 0)) return null;
    const file = files.openRead(snapshotPath(directory, id));
    try {
      const sizeBytes = file.size();
      const bytes = new Uint8Array(Math.max(0, Math.min(bytesMax, sizeBytes - position)));
      file.readAt(bytes, position);
      return { sizeBytes, bytes };
    } finally {
      file.close();
    }
  }

  /**
   * Goes on from the snapshot of another member, which `keep` puts into the folder: the log begins and ends
   * where it does. Nothing may be appended before this fulfils.
   */
  async restartFrom(id: SnapshotId, keep: () => Promise<void>): Promise<void> {
    // What is not committed may contradict the snapshot. After a crash it would count as older than that.
    await this.log.truncateTo(this.log.highWatermark);
    await keep();
    await this.log.truncateFullyAndStartAt(id.endOffset);
    const older = this.snapshots;
    this.snapshots = [id];
    for (const each of older) this.markDeleted(each);
  }

  /** Everything before it is committed. */
  raiseHighWatermark(offset: number): void {
    this.log.raiseHighWatermark(offset);
  }

  /** All batches from an offset on; without, those after the snapshot that was restored. */
  *batches(from = this.replayOffset): Generator<BatchView> {
    const { log } = this;
    let offset = from;
    while (offset < log.logEndOffset) {
      // Between two reads, its beginning may have been deleted.
      const bytes = this.read(Math.max(offset, log.logStartOffset), REPLAY_BYTES);
      if (bytes === null) return;
      for (const batch of batchesOf(bytes)) {
        yield batch;
        offset = batch.nextOffset;
      }
    }
  }

  /**
   * Begins a snapshot of everything before `id.endOffset`; null where there is one, or the log begins
   * later. Throws `RangeError` for an id that is not the end of a batch, or not committed.
   */
  createSnapshot(
    id: SnapshotId,
    lastContainedLogTimestamp: number,
    quorum: Quorum,
  ): SnapshotWriter | null {
    const { files, directory, clock } = this.options;
    const isThere = this.snapshots.some((other) => compareSnapshots(other, id) === 0);
    if (isThere || id.endOffset < this.log.logStartOffset) return null;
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
    const known = log.leaderEpochs.endOffsetFor(epoch, log.logEndOffset);
    const isCommitted = endOffset <= log.highWatermark && known.epoch === epoch &&
      endOffset <= known.endOffset;
    const next = isCommitted ? log.read(endOffset, 1, log.logEndOffset, true) : null;
    if (next === null) {
      if (isCommitted) return;
      throw new RangeError(`Offset ${endOffset} of epoch ${epoch} is not committed`);
    }
    const batch = new Uint8Array(next.byteLength);
    next.copyTo(batch, 0);
    const { baseOffset } = new BatchView(batch);
    if (baseOffset === endOffset) return;
    throw new RangeError(`Offset ${endOffset} lies within the batch that begins at ${baseOffset}`);
  }

  /**
   * Deletes the oldest snapshots, and the segments before the oldest that stays, where they are more
   * than the settings keep. The newest snapshot always stays, with the log after it.
   */
  clean(): void {
    const { retentionBytes, retentionMs } = this.options.config;
    try {
      if (retentionBytes >= 0) this.deleteWhile(() => this.size > retentionBytes, "size");
      if (retentionMs >= 0) this.deleteWhile((oldest) => this.ageOf(oldest) > retentionMs, "age");
    } catch (error) {
      this.options.logger.error("metadata log cannot be cleaned", { error: String(error) });
    }
  }

  /** The size of segments and snapshots, in bytes. */
  private get size(): number {
    const { files, directory } = this.options;
    const sizeOf = (id: SnapshotId) => files.status(snapshotPath(directory, id))?.size ?? 0;
    return this.snapshots.reduce((sum, id) => sum + sizeOf(id), this.log.size);
  }

  /** How old the last decision in a snapshot is, in milliseconds. */
  private ageOf(id: SnapshotId): number {
    const { files, directory, clock } = this.options;
    return clock.now() - readSnapshotTimestamp(files, snapshotPath(directory, id));
  }

  private deleteWhile(isTooMuch: (oldest: SnapshotId) => boolean, reason: string): void {
    while (this.snapshots.length >= 2 && isTooMuch(this.snapshots[0])) {
      const [oldest, next] = this.snapshots;
      // First the log begins at the next one; until then this one may still be needed.
      this.log.raiseLogStart(next.endOffset);
      this.log.noteStartKept();
      this.snapshots = this.snapshots.slice(1);
      this.markDeleted(oldest);
      this.options.logger.info("old metadata snapshot deleted", { ...oldest, reason });
    }
  }

  /** A snapshot's file gets another name at once and is removed later: somebody may be reading it. */
  private markDeleted(id: SnapshotId): void {
    const { files, directory, clock, config, logger } = this.options;
    const path = snapshotPath(directory, id);
    files.rename(path, path + DELETED_SUFFIX);
    const timer = clock.schedule(config.deleteDelayMs, () => {
      this.doomed.delete(timer);
      files.removeInBackground(path + DELETED_SUFFIX).catch((error) => {
        logger.warn("old metadata snapshot cannot be removed", { path, error: String(error) });
      });
    });
    this.doomed.add(timer);
  }

  /** The next start removes what is left to be. */
  private cancelRemovals(): void {
    for (const timer of this.doomed) timer.cancel();
    this.doomed.clear();
  }

  /** Closes the log in order. */
  async close(): Promise<void> {
    this.cancelRemovals();
    await this.log.close();
  }

  /** Lets go without writing: what a crash would do, for tests. */
  abandon(): void {
    this.cancelRemovals();
    this.log.abandon();
  }
}
