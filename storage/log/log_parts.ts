/**
 * What a log consists of while it is in use: its files in memory's terms, and the offsets that say how
 * much of them counts. `PartitionLog` owns it; what is done rarely to a log works on it from files of its
 * own (`log_trimming.ts`, `log_truncation.ts`, `log_sync.ts`).
 */
import { DeviceProgress, type SyncScope } from "./sync_progress.ts";
import type { LeaderEpochs } from "./leader_epochs.ts";
import type { LogEnvironment, LogState } from "./log_environment.ts";
import { LogOffsets } from "./log_offsets.ts";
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
  readonly offsets: LogOffsets;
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
    this.offsets = new LogOffsets(state, state.producerState);
  }

  /** Whether the log may still be shortened. */
  get isInUse(): boolean {
    return !this.isClosing && !this.isReleased;
  }

  /** What there is to be brought to the device. */
  get extent(): SyncScope {
    return {
      endOffset: this.offsets.logEndOffset,
      activeSegmentOffset: this.segments.active.baseOffset,
    };
  }

  /**
   * Begins a new segment at `baseOffset`, or at the log's end where that is later; what lies before it goes
   * to the device in the background.
   */
  roll(baseOffset: number): void {
    const { segments, producerState } = this;
    segments.roll(Math.max(baseOffset, this.offsets.logEndOffset));
    this.syncs.closedSegmentsSoon();
    producerState.endOffset = segments.active.baseOffset;
    producerState.takeSnapshot();
  }
}
