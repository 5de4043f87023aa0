/**
 * The log of one partition: segments, indexes, leader epochs and producer state, stored in Kafka's
 * on-disk formats.
 *
 * Appended records are readable immediately. They reach the file on `flush`, which the owner calls
 * once per event loop iteration. Only then may the high watermark pass them.
 */
import { expiryTime } from "../../lib/async/clock.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { LeaderEpochCache } from "./leader_epoch_cache.ts";
import { appendAssigned, appendOnce, assignBatch, type PreparedBatch } from "./log_appending.ts";
import type { LogConfig } from "./log_config.ts";
import type { AppendInfo, LogEnvironment, LogState } from "./log_environment.ts";
import { LogHealth } from "./log_health.ts";
import { LogIntegrity } from "./log_integrity.ts";
import { verifyBytes, verifyRange } from "../segment/read_checks.ts";
import { OpenLogState } from "./open_log_state.ts";
import type { LogSlice } from "./log_slice.ts";
import type { LogSync } from "./log_sync.ts";
import { EVICTED_MARKER, setMarker } from "./remote_markers.ts";
import { restartAfterRemote, syncSnapshot } from "./remote_restart.ts";
import type { EpochEntry } from "../text_formats.ts";
import type { ProducerSnapshot } from "../producer/producer_snapshots.ts";
import { advanceLogStart, deleteBefore, deleteExpired, trim } from "./log_trimming.ts";
import { LogTruncation } from "./log_truncation.ts";
import type { LogOffsets } from "./log_offsets.ts";
import type { ProducerFields, TransactionContext } from "../producer/producer_checks.ts";
import type { ProducerState } from "../producer/producer_state.ts";
import type { ExpiredSegments } from "./retention.ts";
import type { AppendOrigin } from "./record_validator.ts";
import type { DiskClient } from "../segment/disk_loads.ts";
import type { NonblockingRead } from "../segment/nonblocking_read.ts";
import type { LogSegments } from "../segment/log_segments.ts";
import type { Segment } from "../segment/segment.ts";
import type { BatchSearch, TimestampedOffset } from "../segment/segment_scan.ts";
import { partitionDirectoryName, type TopicPartition } from "../topic_partition.ts";
import type { AbortedTransaction } from "../segment/transaction_index.ts";
import type { VerificationGuard } from "../producer/transaction_verification.ts";
import type { Purges } from "./purges.ts";

/** The context of an append that the transaction coordinator has not verified. */
const NO_TRANSACTION: TransactionContext = { guard: null, markerVersion: 0 };

/** While writes fail on a full disk, appends beyond this many buffered bytes fail too. */
const UNWRITTEN_BYTES_MAX = 8 * 1024 * 1024;

export class PartitionLog {
  /** For inspection only: every change to the segments goes through the log. */
  readonly segments: Readonly<
    Pick<
      LogSegments,
      "first" | "closed" | "active" | "count" | "locate" | "abortedBetween" | "contiguousFrom"
    >
  >;
  readonly leaderEpochs: LeaderEpochCache;
  readonly producerState: ProducerState;
  /** The log's background fsyncs. */
  readonly syncs: LogSync;
  private readonly offsets: LogOffsets;
  private readonly parts: OpenLogState;
  private readonly health: LogHealth<PartitionLog>;
  /** Created lazily, because few logs are ever truncated. */
  private truncation: LogTruncation | null = null;
  /** `TOPIC-N`. */
  readonly name: string;
  /** If true, retention does not advance the log start offset, because the leader does. */
  isFollower = false;
  /** Whether this follower started with an empty log, and has not caught up since. */
  isCopying = false;
  /** When `LogFlusher` last knew the last page to be in the page cache, on the monotonic clock. */
  lastPageCachedMs = -Infinity;
  replica: {
    /** Compaction retains the tombstones and markers from this offset on. */
    readonly purgeLimit: number;
    /** Called if the log start offset moves, or another offset moves back. */
    notifySoon?(): void;
  } | null = null;

  constructor(
    private readonly environment: LogEnvironment,
    readonly partition: TopicPartition,
    readonly topicId: string,
    state: LogState,
  ) {
    this.name = partitionDirectoryName(partition);
    this.health = new LogHealth<PartitionLog>(
      this,
      environment.onFailure,
      environment.failsOnFullDisk,
    );
    this.parts = new OpenLogState(environment, state, (error) => this.health.fail(error));
    this.segments = state.segments;
    this.leaderEpochs = state.leaderEpochs;
    this.producerState = state.producerState;
    this.syncs = this.parts.syncs;
    this.offsets = this.parts.offsets;
    this.offsets.onBoundsMoved = () => this.replica?.notifySoon?.();
    const { repairs } = environment;
    if (repairs === undefined) return;
    const integrity = new LogIntegrity(this.parts, topicId, state, () => repairs.check(this));
    state.segments.owner = this.parts.integrity = integrity;
    state.segments.contiguousFrom = Math.min(state.segments.contiguousFrom, state.logEndOffset);
  }

  /** Null if corruption is not repaired. */
  get integrity(): LogIntegrity | null {
    return this.parts.integrity;
  }

  get purges(): Purges {
    return this.parts.purges;
  }

  /** Whether part of the log is corrupt, or must be verified before it is read. */
  get isUnderRepair(): boolean {
    return this.parts.integrity?.isUnderRepair ?? false;
  }

  /**
   * Verifies the batches of a slice that was just read: those in `bytes` if it was copied, and
   * otherwise its cached start. Starts a repair and throws `KafkaError` if one is corrupt.
   */
  verify({ segment, position, byteLength }: LogSlice, bytes?: Uint8Array): void {
    if (!segment.isMonitored) return;
    const { segments } = this.parts;
    const { nextBaseOffset = this.logEndOffset } = segments.locate(segment.baseOffset);
    const expected = segments.expectedBatches(nextBaseOffset);
    this.health.guard(() =>
      bytes === undefined
        ? verifyRange(segment, position, byteLength, expected)
        : verifyBytes(segment, bytes, position, expected)
    );
  }

  /** Copies a slice that was just read, and verifies the copy. Throws like `verify`. */
  copyVerified(slice: LogSlice): Uint8Array {
    const buffer = new Uint8Array(slice.byteLength);
    const bytes = buffer.subarray(0, slice.copyTo(buffer, 0));
    this.verify(slice, bytes);
    return bytes;
  }

  get directory(): string {
    return this.parts.segments.directory;
  }

  get config(): LogConfig {
    return this.parts.segments.config;
  }

  /** A new config applies from the next append. */
  set config(config: LogConfig) {
    const { isTiered, localStartOffset } = this;
    this.parts.segments.config = config;
    if (!isTiered || this.isTiered || !this.isInUse) return;
    // Disabling tiered storage drops the records that only the store has (KIP-950).
    advanceLogStart(this.parts, localStartOffset);
    this.setMarker(EVICTED_MARKER, false);
  }

  /** Whether the log may start before its first segment, with the earlier records in the store. */
  get isTiered(): boolean {
    return this.parts.isTiered;
  }

  /** The first offset on the local disk. Earlier records of a tiered log are in the store. */
  get localStartOffset(): number {
    return Math.max(this.offsets.logStartOffset, this.parts.segments.first.baseOffset);
  }

  get logStartOffset(): number {
    return this.offsets.logStartOffset;
  }

  /** Records below this offset cannot return after a crash, even without another checkpoint. */
  get impliedStartOffset(): number {
    return this.isTiered ? 0 : this.offsets.lowestStart;
  }

  /** The offset of the next record to be appended. */
  get logEndOffset(): number {
    return this.offsets.logEndOffset;
  }

  get highWatermark(): number {
    return this.offsets.highWatermark;
  }

  /** Consumers with `read_committed` may read up to this offset. */
  get lastStableOffset(): number {
    return this.offsets.lastStableOffset;
  }

  /**
   * Records and indexes below this offset are fsynced, so recovery starts here. The indexes of the
   * active segment are written only when it is closed.
   */
  get recoveryPoint(): number {
    return this.parts.progress.recoveryPoint;
  }

  /** Records below this offset are fsynced. The active segment's indexes may not be. */
  get durableOffset(): number {
    return this.parts.progress.durableOffset;
  }

  /** Whether appended records may be acknowledged only after an fsync. */
  get mustSync(): boolean {
    const { endOffset, isForced } = this.parts.progress;
    return this.logEndOffset - endOffset >= this.config.flushMessages || isForced ||
      this.syncs.blocksAcks;
  }

  /** Whether the log awaits an fsync that its ordinary appends do not need (`forced_syncs.ts`). */
  get isSyncForced(): boolean {
    return this.parts.progress.isForced && this.config.flushMessages > 1;
  }

  /** Schedules an fsync of all appended records, which writes with acks=1 do not wait for. */
  requestSync(): void {
    this.parts.progress.requestedOffset = this.logEndOffset;
    this.environment.onDirty(this);
  }

  /** The log end offset at the last call of `requestSync`. */
  get syncRequestOffset(): number {
    return this.parts.progress.requestedOffset;
  }

  /** The result of the last call of `sync`. */
  get syncedOffset(): number {
    return this.parts.progress.fulfilledOffset;
  }

  /** Whether the fsync of `requestSync` has not completed yet. */
  get isSyncRequested(): boolean {
    return this.syncRequestOffset > this.syncedOffset;
  }

  /**
   * Schedules the fsync that `flush.messages` still requires for records that survived a crash in the
   * page cache. Returns the offset below which a newly opened log's records may be acknowledged.
   */
  flushRecovered(): number {
    const { logEndOffset, durableOffset } = this;
    // The records may include an abort, which the coordinator does not write again.
    const flushMessages = this.config.isTransactionState ? 1 : this.config.flushMessages;
    if (logEndOffset - durableOffset < flushMessages) return logEndOffset;
    this.parts.progress.force(logEndOffset);
    this.environment.onDirty(this);
    return durableOffset;
  }

  /** Whether any record has waited at least `flush.ms` for an fsync. */
  get isSyncDue(): boolean {
    const { sinceMs } = this.parts.progress;
    const { flushMs } = this.config;
    // The clock is the costly part of a scan over thousands of logs, and `flush.ms` is rarely set.
    if (sinceMs === null || flushMs >= Number.MAX_SAFE_INTEGER) return false;
    return this.environment.clock.monotonic() - sinceMs >= flushMs;
  }

  /** Whether the log is fully fsynced and has not been modified since it was opened. */
  get isUntouched(): boolean {
    return this.parts.progress.isUntouched;
  }

  get isOffline(): boolean {
    return this.health.isOffline;
  }

  /** The size of all segments, in bytes. */
  get size(): number {
    return this.parts.segments.size;
  }

  /** The base offset of the active segment. */
  get activeSegmentOffset(): number {
    return this.parts.segments.active.baseOffset;
  }

  /**
   * Replaces these adjacent segments with the `.cleaned` segment that was compacted from them.
   * Discards it and returns false if one of them was deleted or the log is no longer compacted.
   */
  replaceSegments(replaced: readonly Segment[]): boolean {
    return this.health.guard(() => {
      const { segments, producerState, syncs } = this.parts;
      if (!segments.replace(replaced)) return false;
      producerState.removeStraySnapshots(new Set(segments.baseOffsets));
      syncs.scheduleDirectorySync();
      this.integrity?.onCompacted(segments.locate(replaced[0].baseOffset).segment);
      return true;
    });
  }

  /** Closes the files without writing. Later operations throw KAFKA_STORAGE_ERROR. */
  takeOffline(failure: Error): void {
    this.health.takeOffline(failure);
  }

  /**
   * Validates a batch, assigns its offsets, leader epoch and (for LogAppendTime) timestamp, and
   * appends it. Throws `KafkaError` with Kafka's error code if the batch is invalid.
   */
  appendAsLeader(
    bytes: Uint8Array,
    leaderEpoch: number,
    origin: AppendOrigin,
    transaction: TransactionContext = NO_TRANSACTION,
    prepared?: PreparedBatch,
  ): AppendInfo {
    if (this.unwrittenBytes > UNWRITTEN_BYTES_MAX) this.flush();
    const nowMs = this.environment.clock.now();
    const { parts, name } = this;
    const batch = assignBatch(parts, name, bytes, { leaderEpoch, origin, nowMs }, prepared);
    return this.health.guard(() => {
      const info = appendOnce(parts, batch, origin, transaction, nowMs, prepared?.sealed);
      if (!info.duplicate) this.environment.onDirty(this);
      return info;
    });
  }

  /** Appends complete batches that already have offsets and leader epochs, as a follower does. */
  appendAssigned(bytes: Uint8Array): void {
    this.environment.onDirty(this);
    this.health.guard(() => appendAssigned(this.parts, bytes));
  }

  /**
   * Starts verifying a batch with the transaction coordinator. Returns the guard to pass to
   * `appendAsLeader`, or null if the transaction is already open. Throws INVALID_PRODUCER_EPOCH.
   */
  beginVerification(batch: ProducerFields, bumpsEpoch: boolean): VerificationGuard | null {
    return this.producerState.beginVerification(batch, bumpsEpoch, this.environment.clock.now());
  }

  /** Returns the aborted transactions that may overlap a slice that was read from `offset`. */
  abortedTransactions(slice: LogSlice, offset: number): AbortedTransaction[] {
    return this.health.guard(() => {
      this.integrity?.requireProducers();
      return this.parts.segments.collectAbortedTransactions(slice, offset, this.logEndOffset);
    });
  }

  /** The number of bytes that the next `flush` writes. */
  get unwrittenBytes(): number {
    const { size, writtenSize } = this.parts.segments.active;
    return size - writtenSize;
  }

  /** See `Segment.loadLastPage`. */
  loadLastPage(): Promise<unknown> | null {
    return this.health.guard(() => this.parts.segments.active.loadLastPage());
  }

  /** Writes appended records to the file. They stay in the tail cache if `keepsTail` is true. */
  flush(keepsTail = true): void {
    const { segments } = this.parts;
    this.health.guard(() => segments.active.flush());
    this.integrity?.onAppended();
    if (!keepsTail) { for (const segment of segments) segment.releaseTail(); }
  }

  /**
   * Fsyncs the log off the event loop and returns the offset up to which it is fsynced. If the log
   * is truncated in the meantime, that may be lower than the current log end offset.
   */
  async sync(): Promise<number> {
    this.health.requireOnline();
    const { progress } = this.parts;
    progress.recordSyncRequest();
    await this.health.guardAsync(this.parts.syncs.syncAll());
    return progress.endOffset;
  }

  /** Raises the high watermark. Returns whether it moved. */
  raiseHighWatermark(offset: number): boolean {
    if (!this.offsets.raiseHighWatermark(offset)) return false;
    this.producerState.commit(this.highWatermark);
    return true;
  }

  /**
   * Reads up to `bytesMax` bytes, from the batch that contains `offset` to `upperOffset`
   * (exclusive). Returns null if there is nothing to read. A first batch larger than `bytesMax` is
   * returned in full if `minOneBatch` is true, and not at all otherwise. Throws OFFSET_OUT_OF_RANGE
   * if `offset` is outside the log, and OFFSET_MOVED_TO_TIERED_STORAGE if it is not local.
   */
  read(
    offset: number,
    bytesMax: number,
    upperOffset: number,
    minOneBatch: boolean,
  ): LogSlice | null {
    const { segments } = this.parts;
    const { logStartOffset, logEndOffset } = this.offsets;
    if (!(offset >= logStartOffset && offset <= logEndOffset)) {
      throw new KafkaError(
        "OFFSET_OUT_OF_RANGE",
        `Received request for offset ${offset} for partition ${this.name}, but we only have ` +
          `log segments in the range ${logStartOffset} to ${logEndOffset}`,
      );
    }
    if (offset >= upperOffset) return null;
    if (offset < segments.first.baseOffset) throw new KafkaError("OFFSET_MOVED_TO_TIERED_STORAGE");
    return this.health.guard(() =>
      segments.slice(offset, bytesMax, upperOffset, logEndOffset, minOneBatch)
    );
  }

  /**
   * Creates the state of one operation that reads this log without waiting for the disk. An attempt
   * that follows a load must first check `isInUse`.
   */
  newRead(client?: DiskClient): NonblockingRead {
    return this.parts.segments.newRead(client);
  }

  /** During a `NonblockingRead`, throws `UncachedError` if the slice should be loaded first. */
  requireCached({ segment, position, byteLength }: LogSlice): void {
    this.health.guard(() => segment.requireCached(position, byteLength));
  }

  /** Returns the first record at or after `timestamp`, or null if there is none. */
  findByTimestamp(timestamp: number, search?: BatchSearch): TimestampedOffset | null {
    const { segments } = this.parts;
    return this.health.guard(() =>
      segments.findByTimestamp(timestamp, this.logStartOffset, search)
    );
  }

  /** Runs a query that only reads, and handles its disk errors like those of any read. */
  inspect<T>(query: (parts: OpenLogState) => T): T {
    return this.health.guard(() => query(this.parts));
  }

  /** Returns the first record with the largest timestamp, or null if there is none. */
  findMaxTimestamp(search?: BatchSearch): TimestampedOffset | null {
    return this.health.guard(() => this.parts.segments.findMaxTimestamp(search));
  }

  /**
   * Advances the log start offset. Earlier records become unreadable immediately, and segments
   * entirely below it are deleted incrementally. Throws OFFSET_OUT_OF_RANGE if `offset` is above
   * the high watermark.
   */
  raiseLogStart(offset: number): void {
    const { logStartOffset, highWatermark } = this.offsets;
    if (offset > highWatermark) {
      throw new KafkaError(
        "OFFSET_OUT_OF_RANGE",
        `Cannot increment the log start offset to ${offset} of partition ${this.name} since ` +
          `it is larger than the high watermark ${highWatermark}`,
      );
    }
    if (offset <= logStartOffset) return;
    this.health.guard(() => advanceLogStart(this.parts, offset));
    if (!this.parts.isTrimming) trim(this.parts, this.health);
  }

  /**
   * Deletes a few of the segments entirely below `offset`, whose records must be in the store.
   * Returns whether more remain.
   */
  evictBefore(offset: number): boolean {
    if ((this.parts.segments.baseOffsets[1] ?? Infinity) > offset) return false;
    this.setMarker(EVICTED_MARKER, true);
    return this.health.guard(() => deleteBefore(this.parts, offset));
  }

  /**
   * Fsyncs the producer snapshot of the segment that contains `offset`. Once the earlier segments are
   * evicted, their producers cannot be recovered without it.
   */
  async syncProducersAt(offset: number): Promise<void> {
    const { baseOffset } = this.segments.locate(offset).segment;
    await this.health.guardAsync(syncSnapshot(this.parts, baseOffset));
  }

  /** Like `syncProducersAt` for the first segment, in the background. */
  scheduleProducersSync(): void {
    syncSnapshot(this.parts, this.segments.first.baseOffset).catch(this.parts.onFailure);
  }

  /** Closes the active segment, unless it is empty. */
  roll(): void {
    if (this.segments.active.size > 0) this.health.guard(() => this.parts.roll(0));
  }

  /** Moves an empty log to the snapshot's offset. The records since its start are in the store. */
  async restartAfterRemote(snapshot: ProducerSnapshot, epochs: readonly EpochEntry[]) {
    this.setMarker(EVICTED_MARKER, true);
    await this.health.guardAsync(restartAfterRemote(this.parts, snapshot, epochs));
  }

  /** Gives the copy of a tiered log, which begins at the first local record, the original's start. */
  copyRemoteStartFrom(original: PartitionLog): void {
    if (original.isTiered) this.offsets.extendStart(original.logStartOffset);
    for (const marker of original.parts.markers) this.setMarker(marker, true);
  }

  hasMarker(marker: string): boolean {
    return this.parts.markers.includes(marker);
  }

  /** Creates or removes a marker file. A disk error takes the log offline. */
  setMarker(marker: string, isSet: boolean): void {
    if (this.hasMarker(marker) !== isSet) setMarker(this.parts, marker, isSet);
  }

  /** Called once the log start offset is checkpointed, so that earlier epochs can be dropped. */
  onStartCheckpointed(): void {
    this.syncs.scheduleEpochStartSync();
  }

  /**
   * Deletes a limited number of expired segments and returns the count for each reason. Call it
   * repeatedly until the result is empty. With `read`, throws `UncachedError` instead of blocking.
   */
  enforceRetention(read: NonblockingRead | null = null): readonly ExpiredSegments[] {
    return this.health.guard(() => deleteExpired(this.parts, read, this.isFollower));
  }

  /**
   * Truncates the log to `offset`, as a follower does after it has diverged from the leader
   * (KIP-101, `UnifiedLog.truncateTo` in Kafka). The batch that contains `offset` is removed
   * entirely. Resolves to whether anything was truncated; nothing may be appended until then. With
   * `waitsForSync`, a later power failure cannot restore the truncated records.
   */
  async truncateTo(offset: number, waitsForSync = true): Promise<boolean> {
    if (offset < 0) {
      throw new RangeError(
        `Cannot truncate partition ${this.name} to a negative offset (${offset})`,
      );
    }
    this.truncation ??= new LogTruncation(this.parts, this.health);
    return await this.truncation.truncateTo(offset, waitsForSync);
  }

  /** Like `truncateTo`, but deletes all records and also sets the log start offset to `offset`. */
  truncateFullyAndStartAt(offset: number, waitsForSync = true): Promise<void> {
    this.truncation ??= new LogTruncation(this.parts, this.health);
    return this.truncation.truncateFullyAndStartAt(offset, waitsForSync);
  }

  /** Completes a pending truncation synchronously, before an append. Throws `KafkaError`. */
  finishTruncation(): void {
    this.truncation?.finish();
  }

  /** Advances the log end offset to `offset`, as if compaction had removed the last records. */
  skipTo(offset: number): void {
    this.health.guard(() => this.parts.segments.allowGapsBefore(offset));
    this.offsets.setEnd(offset);
    this.health.guard(() => this.parts.roll(offset));
  }

  /** Copies the leader epochs, producer state and offsets of the log that this one replaces. */
  copyStateFrom(original: PartitionLog): void {
    this.health.guard(() => {
      this.leaderEpochs.copyFrom(original.leaderEpochs);
      this.producerState.copyFrom(original.producerState);
      this.purges.copyFrom(original.purges);
      this.offsets.adoptHighWatermark(original.highWatermark);
      this.parts.progress.requestedOffset = original.syncRequestOffset;
      this.parts.progress.fulfilledOffset = original.syncedOffset;
    });
    this.raiseLogStart(original.logStartOffset);
    for (const marker of this.parts.markers) this.setMarker(marker, original.hasMarker(marker));
    this.copyRemoteStartFrom(original);
  }

  /** Evicts producers that have been idle for `producer.id.expiration.ms`. */
  expireProducers(): void {
    const nowMs = expiryTime(this.environment.clock);
    this.producerState.removeExpired(nowMs, this.config.producerIdExpirationMs);
  }

  /** Closes the log cleanly: writes a producer snapshot, then flushes and fsyncs the log. */
  async close(): Promise<void> {
    if (this.isOffline) return this.abandon();
    const { leaderEpochs, progress } = this.parts;
    this.parts.isClosing = true;
    // An unfinished truncation leaves the producer state stale, and holds the leader epoch file.
    this.finishTruncation();
    const released = leaderEpochs.whenReleased();
    if (released !== null) await released;
    leaderEpochs.truncateFromEnd(this.logEndOffset);
    leaderEpochs.dropDeleted();
    if (!leaderEpochs.isWritten) await this.health.guardAsync(this.syncs.leaderEpochs());
    this.beginClosing();
    if (!progress.isUntouched) await this.sync();
    this.endClosing();
  }

  /** Writes the files that a clean shutdown requires, without fsyncing them. */
  beginClosing(): void {
    this.parts.isClosing = true;
    const { segments, producerState, leaderEpochs } = this.parts;
    this.health.guard(() => {
      segments.active.finalize();
      producerState.takeSnapshot();
      leaderEpochs.beginClosing(this.logEndOffset);
    });
  }

  /** Closes the log after `beginClosing` and an fsync. A final rename may not be fsynced yet. */
  endClosing(): void {
    const { parts } = this;
    this.health.guard(() => parts.leaderEpochs.endClosing());
    parts.progress.markClosed(this.logEndOffset);
    this.health.guard(() => parts.integrity?.save());
    parts.isReleased = true;
    parts.integrity?.release();
    parts.segments.close();
  }

  /** Updates paths after the log's directory has been renamed. Reads in progress continue. */
  movedTo(directory: string): void {
    this.parts.segments.movedTo(directory);
    this.leaderEpochs.movedTo(directory);
    this.producerState.movedTo(directory);
  }

  /** Whether segments may still be deleted: the log is not offline, closed or deleted. */
  get isInUse(): boolean {
    return this.parts.isInUse && !this.isOffline;
  }

  /** Called before the log's directory is renamed for removal. */
  retire(): void {
    this.release();
    this.parts.segments.retire();
  }

  /** Closes all files without writing. */
  abandon(): void {
    this.release();
    this.parts.segments.close();
  }

  private release(): void {
    this.parts.isReleased = true;
    this.integrity?.release();
    this.leaderEpochs.abandon();
  }
}
