/**
 * The log of one partition: segments, indexes, leader epochs and producer state, on disk in
 * Kafka's formats.
 *
 * What is appended can be read at once and is on file after `flush`, which the owner calls once per turn
 * of the event loop; only then may the high watermark pass it.
 */
import { KafkaError } from "../../protocol/errors.ts";
import type { LeaderEpochs } from "./leader_epochs.ts";
import { appendAssigned, appendOnce, assignBatch } from "./log_appending.ts";
import type { LogConfig } from "./log_config.ts";
import type { AppendInfo, LogEnvironment, LogState } from "./log_environment.ts";
import { LogHealth } from "./log_health.ts";
import { LogParts } from "./log_parts.ts";
import type { LogSlice } from "./log_slice.ts";
import type { LogSync } from "./log_sync.ts";
import { beginAt, deleteExpired, trim } from "./log_trimming.ts";
import { LogTruncation } from "./log_truncation.ts";
import type { LogOffsets } from "./log_offsets.ts";
import type { ProducedBy, TransactionContext } from "../producer/producer_checks.ts";
import type { ProducerState } from "../producer/producer_state.ts";
import type { Expired } from "./retention.ts";
import type { AppendOrigin } from "./record_validator.ts";
import type { LogSegments } from "../segment/log_segments.ts";
import type { Segment } from "../segment/segment.ts";
import type { TimestampedOffset } from "../segment/segment_scan.ts";
import { partitionDirectoryName, type TopicPartition } from "../topic_partition.ts";
import type { AbortedTransaction } from "../segment/transaction_index.ts";
import type { VerificationGuard } from "../producer/transaction_verification.ts";

/** Nobody was asked about a transaction. */
const NO_TRANSACTION: TransactionContext = { guard: null, markerVersion: 0 };

export class PartitionLog {
  /** For inspection only: every change to the segments goes through the log. */
  readonly segments: Readonly<Pick<LogSegments, "first" | "closed" | "count">>;
  readonly leaderEpochs: LeaderEpochs;
  readonly producerState: ProducerState;
  /** The log's background fsyncs. */
  readonly syncs: LogSync;
  private readonly offsets: LogOffsets;
  private readonly parts: LogParts;
  private readonly health: LogHealth<PartitionLog>;
  /** Made when it is needed: few logs are ever cut. */
  private cuts: LogTruncation | null = null;
  /** `TOPIC-N`. */
  readonly name: string;
  /** Called after retention has deleted segments, which advances the log start offset. */
  onRetention: (() => void) | null = null;

  constructor(
    private readonly environment: LogEnvironment,
    readonly partition: TopicPartition,
    readonly topicId: string,
    state: LogState,
  ) {
    this.name = partitionDirectoryName(partition);
    this.health = new LogHealth<PartitionLog>(this, environment.onFailure);
    this.parts = new LogParts(environment, state, (error) => this.health.fail(error));
    this.segments = state.segments;
    this.leaderEpochs = state.leaderEpochs;
    this.producerState = state.producerState;
    this.syncs = this.parts.syncs;
    this.offsets = this.parts.offsets;
  }

  get directory(): string {
    return this.parts.segments.directory;
  }

  get config(): LogConfig {
    return this.parts.segments.config;
  }

  /** New settings hold from the next append on. */
  set config(config: LogConfig) {
    this.parts.segments.config = config;
  }

  get logStartOffset(): number {
    return this.offsets.logStartOffset;
  }

  /** The offset that the next record gets. */
  get logEndOffset(): number {
    return this.offsets.logEndOffset;
  }

  get highWatermark(): number {
    return this.offsets.highWatermark;
  }

  /** Up to where readers of committed data may read. */
  get lastStableOffset(): number {
    return this.offsets.lastStableOffset;
  }

  /**
   * Everything before it is known to be on the device, indexes included: recovery begins here. Those
   * of the active segment are only written when it is closed.
   */
  get recoveryPoint(): number {
    return this.parts.device.recoveryPoint;
  }

  /** Everything before it is fsynced, except for the indexes of the active segment. */
  get durableOffset(): number {
    return this.parts.device.durableOffset;
  }

  /** Whether appended records may be acknowledged only after an fsync. */
  get mustSync(): boolean {
    const unsynced = this.logEndOffset - this.parts.device.endOffset;
    return unsynced >= this.config.flushMessages || this.syncs.blocksAcks;
  }

  /** Whether something has waited longer than `flush.ms` to go to the device. */
  get isSyncDue(): boolean {
    const { sinceMs } = this.parts.device;
    const { flushMs } = this.config;
    // The clock is the costly part of a scan over thousands of logs, and `flush.ms` is rarely set.
    if (sinceMs === null || flushMs >= Number.MAX_SAFE_INTEGER) return false;
    return this.environment.clock.monotonic() - sinceMs >= flushMs;
  }

  /** Whether nothing was written since the log was opened, and everything is on the device. */
  get isUntouched(): boolean {
    return this.parts.device.isUntouched;
  }

  get isOffline(): boolean {
    return this.health.isOffline;
  }

  /** The size of all segments, in bytes. */
  get size(): number {
    return this.parts.segments.size;
  }

  /** Where the segment begins that is still written. */
  get activeSegmentOffset(): number {
    return this.parts.segments.active.baseOffset;
  }

  /**
   * Puts the `.cleaned` segment that was made from these neighbours in their place. Returns false,
   * and gives it up, where one of them is gone or the log is not compacted any more.
   */
  replaceSegments(replaced: readonly Segment[]): boolean {
    return this.health.guard(() => {
      const { segments, producerState, syncs } = this.parts;
      if (!segments.replace(replaced)) return false;
      producerState.removeStraySnapshots(new Set(segments.baseOffsets));
      syncs.namesSoon();
      return true;
    });
  }

  /** From now on the log answers KAFKA_STORAGE_ERROR; its files are closed, nothing is written. */
  takeOffline(failure: Error): void {
    this.health.takeOffline(failure);
  }

  /**
   * Appends one batch as the partition's leader: validates it and gives it offsets, epoch and, where
   * the topic says so, time. Throws `KafkaError` with Kafka's code for what is wrong with it.
   */
  appendAsLeader(
    bytes: Uint8Array,
    leaderEpoch: number,
    origin: AppendOrigin,
    transaction: TransactionContext = NO_TRANSACTION,
  ): AppendInfo {
    const nowMs = this.environment.clock.now();
    const { parts, name } = this;
    const batch = assignBatch(parts, name, bytes, { leaderEpoch, origin, nowMs });
    return this.health.guard(() => {
      const info = appendOnce(parts, batch, origin, transaction, nowMs);
      if (!info.duplicate) this.environment.onDirty(this);
      return info;
    });
  }

  /** Appends whole batches that have their offsets and epochs already, as a follower does. */
  appendAssigned(bytes: Uint8Array): void {
    this.environment.onDirty(this);
    this.health.guard(() => appendAssigned(this.parts, bytes));
  }

  /**
   * Begins to ask the coordinator of a transaction about a batch: what to give to `appendAsLeader`;
   * null where the transaction is known here. Throws INVALID_PRODUCER_EPOCH.
   */
  beginVerification(batch: ProducedBy, bumpsEpoch: boolean): VerificationGuard | null {
    return this.producerState.beginVerification(batch, bumpsEpoch, this.environment.clock.now());
  }

  /** The aborted transactions of which records may lie in a slice that was read from `offset` on. */
  abortedTransactions(slice: LogSlice, offset: number): AbortedTransaction[] {
    return this.health.guard(() => this.parts.segments.abortedIn(slice, offset, this.logEndOffset));
  }

  /** Writes what was appended to the file, and keeps it in memory unless no reader comes for it. */
  flush(keepsTail = true): void {
    const { segments } = this.parts;
    this.health.guard(() => segments.active.flush());
    if (!keepsTail) { for (const segment of segments) segment.releaseTail(); }
  }

  /**
   * Forces everything that the log has to the device, off the event loop. Returns up to where all is
   * there then: not up to the end that it has now where it was cut meanwhile.
   */
  async sync(): Promise<number> {
    this.health.requireOnline();
    const { device } = this.parts;
    device.noteUnderWay();
    await this.health.guardLater(this.parts.syncs.everything());
    return device.endOffset;
  }

  /** Raises the high watermark. Returns whether it moved. */
  raiseHighWatermark(offset: number): boolean {
    if (!this.offsets.raiseHighWatermark(offset)) return false;
    this.producerState.commit(this.highWatermark);
    return true;
  }

  /**
   * Reads at most `bytesMax` bytes from the batch that holds `offset` on, and nothing at or beyond
   * `upperOffset`; null where there is nothing. A first batch that is larger comes whole with
   * `minOneBatch` and not at all without.
   * Throws OFFSET_OUT_OF_RANGE outside of what the log has.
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
        `Offset ${offset} of ${this.name} is not in [${logStartOffset}, ${logEndOffset}]`,
      );
    }
    if (offset >= upperOffset) return null;
    return this.health.guard(() =>
      segments.slice(offset, bytesMax, upperOffset, logEndOffset, minOneBatch)
    );
  }

  /** The first record at or after a time; null where there is none. */
  findByTimestamp(timestamp: number): TimestampedOffset | null {
    const { segments } = this.parts;
    return this.health.guard(() => segments.findByTimestamp(timestamp, this.logStartOffset));
  }

  /** The first record with the largest timestamp; null where no record has one. */
  findMaxTimestamp(): TimestampedOffset | null {
    return this.health.guard(() => this.parts.segments.findMaxTimestamp());
  }

  /**
   * Lets the log begin at `offset`: what lies before is gone for readers, and whole segments before it
   * are deleted, many of them bit by bit. Throws OFFSET_OUT_OF_RANGE beyond the high watermark.
   */
  raiseLogStart(offset: number): void {
    const { logStartOffset, highWatermark } = this.offsets;
    if (offset > highWatermark) {
      throw new KafkaError(
        "OFFSET_OUT_OF_RANGE",
        `Log of ${this.name} cannot begin at ${offset}: its high watermark is ${highWatermark}`,
      );
    }
    if (offset <= logStartOffset) return;
    this.health.guard(() => beginAt(this.parts, offset));
    if (!this.parts.isTrimming) trim(this.parts, this.health);
  }

  /** Where the log begins is known for good: its history of epochs needs nothing from before. */
  noteStartKept(): void {
    this.syncs.leaderEpochsStartSoon();
  }

  /**
   * Deletes segments that retention no longer keeps, some at a time: it is to be called again until it
   * returns none. Returns how many went, for each reason.
   */
  enforceRetention(): readonly Expired[] {
    const expired = this.health.guard(() => deleteExpired(this.parts));
    if (expired.length > 0) this.onRetention?.();
    return expired;
  }

  /**
   * Cuts the log so that it ends at `offset`, as a follower does that has what its leader has not
   * (KIP-101); the batch that holds `offset` goes as a whole. Returns whether there was anything to cut
   * (`UnifiedLog.truncateTo` in Kafka). Nothing may be appended before the promise fulfils. Where it
   * `waitsForDevice`, a power loss brings nothing back afterwards.
   */
  async truncateTo(offset: number, waitsForDevice = true): Promise<boolean> {
    if (offset < 0) throw new RangeError(`${this.name} cannot be cut at ${offset}`);
    this.cuts ??= new LogTruncation(this.parts, this.health);
    return await this.cuts.truncateTo(offset, waitsForDevice);
  }

  /** The same, but gives up all records; the log begins at `offset`, too (`truncateFullyAndStartAt`). */
  truncateFullyAndStartAt(offset: number, waitsForDevice = true): Promise<void> {
    this.cuts ??= new LogTruncation(this.parts, this.health);
    return this.cuts.startAnewAt(offset, waitsForDevice);
  }

  /** Does at once what is left of a cut: something is to be appended. Throws `KafkaError`. */
  finishTruncation(): void {
    this.cuts?.finish();
  }

  /** The next record gets `offset`, as in a log from whose end compaction has removed some. */
  skipTo(offset: number): void {
    this.offsets.setEnd(offset);
    this.health.guard(() => this.parts.roll(offset));
  }

  /** Takes over what another log, of which this is a copy, knows besides records. */
  takeOver(original: PartitionLog): void {
    this.health.guard(() => {
      this.leaderEpochs.copyFrom(original.leaderEpochs);
      this.producerState.copyFrom(original.producerState);
      this.offsets.adoptHighWatermark(original.highWatermark);
    });
    this.raiseLogStart(original.logStartOffset);
  }

  /** Forgets producers that were idle for too long. */
  expireProducers(): void {
    const nowMs = this.environment.clock.now();
    this.producerState.removeExpired(nowMs, this.config.producerIdExpirationMs);
  }

  /** Closes the log in order: everything on file and device, a snapshot of the producers. */
  async close(): Promise<void> {
    if (this.isOffline) return this.abandon();
    const { leaderEpochs, device } = this.parts;
    this.parts.isClosing = true;
    leaderEpochs.truncateFromEnd(this.logEndOffset);
    if (!leaderEpochs.isWritten) await this.health.guardLater(this.syncs.leaderEpochs());
    this.finish();
    if (!device.isUntouched) await this.sync();
    this.closeFinished();
  }

  /** Writes everything to its files that an orderly stop leaves; the device is yet to have it. */
  finish(): void {
    this.parts.isClosing = true;
    const { segments, producerState, leaderEpochs } = this.parts;
    this.health.guard(() => {
      segments.active.seal();
      producerState.takeSnapshot();
      leaderEpochs.beginClosing(this.logEndOffset);
    });
  }

  /** Closes the log after `finish`, once everything is on the device but, perhaps, the name of a file. */
  closeFinished(): void {
    const { parts } = this;
    this.health.guard(() => parts.leaderEpochs.endClosing());
    parts.device.noteClosed(this.logEndOffset);
    parts.isReleased = true;
    parts.segments.close();
  }

  /** The log's folder has been renamed to this; whoever reads goes on. */
  movedTo(directory: string): void {
    this.parts.segments.movedTo(directory);
    this.leaderEpochs.movedTo(directory);
    this.producerState.movedTo(directory);
  }

  /** Whether the log may still be shortened: it is neither offline nor closed or deleted. */
  get isInUse(): boolean {
    return this.parts.isInUse && !this.isOffline;
  }

  /** The log's folder is about to be moved out of its place. */
  retire(): void {
    this.release();
    this.parts.segments.retire();
  }

  /** Gives up all files without writing. */
  abandon(): void {
    this.release();
    this.parts.segments.close();
  }

  private release(): void {
    this.parts.isReleased = true;
    this.leaderEpochs.abandon();
  }
}
