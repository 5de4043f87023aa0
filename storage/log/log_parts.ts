/**
 * What a log consists of while it is in use: its files in memory's terms, and the offsets that say how
 * much of them counts. `PartitionLog` owns it; what is done rarely to a log works on it from files of its
 * own (`log_trimming.ts`, `log_truncation.ts`, `log_sync.ts`).
 *
 * Offsets always stand in this order: log start <= last stable <= high watermark <= log end.
 */
import { DeviceProgress, type SyncScope } from "./sync_progress.ts";
import type { LeaderEpochs } from "./leader_epochs.ts";
import type { LogEnvironment, LogState } from "./log_environment.ts";
import type { LogSegments } from "../segment/log_segments.ts";
import { LogSync } from "./log_sync.ts";
import type { ProducerState } from "../producer/producer_state.ts";

export class LogParts {
  readonly segments: LogSegments;
  readonly leaderEpochs: LeaderEpochs;
  readonly producerState: ProducerState;
  /** How much of the log is on the device, and what brings it there. */
  readonly device: DeviceProgress;
  readonly syncs: LogSync;
  startOffset: number;
  /** The offset that the next record gets. */
  endOffset: number;
  highWatermark: number;
  /** Whether the log was cut, and it is yet to be found out what its producers had written before. */
  hasStaleProducers = false;
  /** Whether more segments before the log's start are to be deleted. */
  isTrimming = false;
  /** The log is being closed in order. */
  isClosing = false;
  /** The log was closed or deleted: its folder is not this log's any more. */
  isReleased = false;

  /** @param onFailure Told of what fails later, or for a reader. */
  constructor(
    readonly environment: LogEnvironment,
    state: LogState,
    readonly onFailure: (error: unknown) => void,
  ) {
    this.segments = state.segments;
    this.segments.belongTo(onFailure);
    this.leaderEpochs = state.leaderEpochs;
    this.producerState = state.producerState;
    const nowMs = environment.clock.monotonic();
    this.device = new DeviceProgress(state.recoveryPoint, state.logEndOffset, nowMs);
    if (!state.isTopicIdDurable) this.device.noteTouched();
    this.syncs = new LogSync(this, state.isTopicIdDurable, onFailure);
    this.startOffset = state.logStartOffset;
    this.endOffset = state.logEndOffset;
    this.highWatermark = Math.min(Math.max(state.highWatermark, this.startOffset), this.endOffset);
  }

  /** Up to where readers of committed data may read. */
  get lastStableOffset(): number {
    const { startOffset, highWatermark } = this;
    const undecided = this.producerState.firstUndecidedOffset(highWatermark) ?? highWatermark;
    // A transaction may have begun before what is left of the log.
    return Math.max(startOffset, Math.min(undecided, highWatermark));
  }

  /** Whether the log may still be shortened. */
  get isInUse(): boolean {
    return !this.isClosing && !this.isReleased;
  }

  /** Whether something has waited longer than `flush.ms` for an fsync. */
  get isSyncDue(): boolean {
    const { sinceMs } = this.device;
    const { flushMs } = this.segments.config;
    // The clock is the costly part of a scan over thousands of logs, and `flush.ms` is rarely set.
    if (sinceMs === null || flushMs >= Number.MAX_SAFE_INTEGER) return false;
    return this.environment.clock.monotonic() - sinceMs >= flushMs;
  }

  /** What there is to be brought to the device. */
  get extent(): SyncScope {
    return { endOffset: this.endOffset, activeSegmentOffset: this.segments.active.baseOffset };
  }

  /**
   * Begins a new segment at `baseOffset`, or at the log's end where that is later; what lies before it goes
   * to the device in the background.
   */
  roll(baseOffset: number): void {
    const { segments, producerState } = this;
    segments.roll(Math.max(baseOffset, this.endOffset));
    this.syncs.closedSegmentsSoon();
    producerState.endOffset = segments.active.baseOffset;
    producerState.takeSnapshot();
  }

  /** Takes over what another log, of which this is a copy, knows besides records. */
  takeOver(original: LogParts): void {
    this.leaderEpochs.copyFrom(original.leaderEpochs);
    this.producerState.copyFrom(original.producerState);
    this.highWatermark = original.highWatermark;
  }
}
