/**
 * Truncates a log, as a follower does after it has diverged from the leader (KIP-101).
 *
 * Truncation is incremental, because it may delete thousands of segments and replay the log to
 * rebuild the producer state. Segments are deleted newest first, so concurrent operations always
 * see a shorter but intact log. If file descriptors are exhausted, or pages must be loaded first,
 * the truncation restarts until it succeeds.
 *
 * A power failure may undo a truncation. Records appended since then are lost with it, so no offset
 * holds an unexpected record, provided that the leader epoch checkpoint has no later epoch.
 */
import { sleep } from "../../lib/async/clock.ts";
import { DESCRIPTOR_BACKOFF_MS } from "../../lib/fs/descriptor_retry.ts";
import { isOutOfResources } from "../../lib/fs/files.ts";
import { runToCompletion, type Steps } from "../../lib/async/steps.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { LogHealth } from "./log_health.ts";
import type { OpenLogState } from "./open_log_state.ts";
import { onRemoteRecordsDeleted } from "./remote_markers.ts";
import { attempt, type NonblockingRead, UncachedError } from "../segment/nonblocking_read.ts";
import { DamagedReadError } from "../segment/segment_integrity.ts";
import { replayInSteps } from "../recovery/replay.ts";

/** How long a truncation may block the event loop before it yields. */
const SLICE_MS_MAX = 5;

const STEPS_PER_CLOCK_CHECK = 32;

/** A truncation. It can be restarted at any point until it completes. Without `read`, it blocks. */
type TruncationTask = (read: NonblockingRead | null) => Steps<void>;

export class LogTruncation {
  private inProgress: TruncationTask | null = null;

  constructor(
    private readonly parts: OpenLogState,
    private readonly health: Pick<LogHealth<never>, "guard" | "guardAsync" | "fail">,
  ) {}

  /** Truncates the log to `offset`. Resolves to whether anything was truncated. */
  async truncateTo(offset: number, waitsForSync: boolean): Promise<boolean> {
    const { parts } = this;
    const task: TruncationTask = (read) => truncateInSteps(parts, offset, read);
    if (offset < parts.offsets.logEndOffset) {
      await this.runAndSync(task, waitsForSync);
      return true;
    }
    await this.run(task);
    if (!parts.leaderEpochs.isWritten) {
      await this.awaitOrDetach(parts.syncs.leaderEpochs(), waitsForSync);
    }
    return false;
  }

  /** Deletes all records and leader epochs, so that the log starts and ends at `offset`. */
  truncateFullyAndStartAt(offset: number, waitsForSync: boolean): Promise<void> {
    const { parts } = this;
    const task = () => truncateFullyInSteps(parts, offset);
    // A power failure cannot restore anything to an empty log, so the next fsync is soon enough.
    const isEmpty = parts.segments.size === 0 && parts.leaderEpochs.hasWritten([]);
    if (isEmpty && !waitsForSync && offset > parts.offsets.logEndOffset) return this.run(task);
    return this.runAndSync(task, waitsForSync);
  }

  /** Truncates and fsyncs. No later leader epoch is persisted until the truncation is fsynced. */
  private async runAndSync(task: TruncationTask, waitsForSync: boolean): Promise<void> {
    const { leaderEpochs, syncs } = this.parts;
    leaderEpochs.hold();
    try {
      await this.run(task);
    } catch (error) {
      leaderEpochs.release();
      throw error;
    }
    const synced = syncs.syncActiveSegment().finally(() => leaderEpochs.release());
    await this.awaitOrDetach(synced.then(() => syncs.leaderEpochs()), waitsForSync);
  }

  private async awaitOrDetach(work: Promise<void>, isAwaited: boolean): Promise<void> {
    const done = this.health.guardAsync(work);
    if (isAwaited) await done;
    else done.catch((error) => this.health.fail(error));
  }

  /** A small truncation completes synchronously, before the first `await`. */
  private async run(task: TruncationTask): Promise<void> {
    this.inProgress = task;
    let read = this.parts.segments.newRead();
    for (let steps = task(read); this.inProgress === task;) {
      const outcome = this.health.guard(() => this.runSlice(steps));
      if (outcome === "done") this.inProgress = null;
      else if (outcome instanceof UncachedError) {
        await outcome.load();
        if (!this.parts.isInUse) throw new KafkaError("KAFKA_STORAGE_ERROR", "The log is closed");
        steps = task(read);
      } else {
        // The old read may retain the error of a load.
        if (outcome === "outOfResources") steps = task(read = this.parts.segments.newRead());
        await sleep(
          this.parts.environment.clock,
          outcome === "outOfResources" ? DESCRIPTOR_BACKOFF_MS : 0,
        );
      }
    }
  }

  /** Runs steps for one time slice. */
  private runSlice(steps: Steps<void>): "done" | "more" | "outOfResources" | UncachedError {
    const { clock } = this.parts.environment;
    const endMs = clock.monotonic() + SLICE_MS_MAX;
    try {
      do {
        for (let i = 0; i < STEPS_PER_CLOCK_CHECK; i++) {
          if (steps.next().done === true) return "done";
        }
      } while (clock.monotonic() < endMs);
      return "more";
    } catch (error) {
      if (error instanceof UncachedError) return error;
      if (!isOutOfResources(error)) throw error;
      return "outOfResources";
    }
  }

  /** Completes a pending truncation synchronously, before an append. Throws `KafkaError`. */
  finish(): void {
    const { inProgress } = this;
    if (inProgress === null) return;
    this.health.guard(() => runToCompletion(inProgress(null)));
    this.inProgress = null;
  }
}

function* truncateInSteps(
  parts: OpenLogState,
  offset: number,
  read: NonblockingRead | null,
): Steps<void> {
  const { segments, leaderEpochs } = parts;
  yield* dropSegments(parts, offset);
  if (offset < segments.first.baseOffset) {
    // A tiered log must keep its start: as leader, it would delete the earlier remote records.
    restartAt(parts, parts.isTiered ? Math.min(offset, parts.offsets.logStartOffset) : offset);
  } else if (offset < parts.offsets.logEndOffset) {
    attempt(read, () => segments.prepareTruncation(offset));
    // The batch that contains the offset is removed entirely.
    segments.truncateTo(offset);
    setLogEnd(parts, offset);
  }
  leaderEpochs.truncateFromEnd(parts.offsets.logEndOffset);
  if (parts.hasStaleProducers) yield* reloadProducers(parts, read);
}

/** Deletes the segments that start after `offset`. */
function* dropSegments(parts: OpenLogState, offset: number): Steps<void> {
  const { segments } = parts;
  while (segments.count > 1 && segments.active.baseOffset > offset) {
    const { baseOffset } = segments.active;
    segments.deleteAfter(segments.count - 1);
    setLogEnd(parts, baseOffset);
    yield;
  }
}

function setLogEnd(parts: OpenLogState, offset: number): void {
  parts.offsets.setEnd(offset);
  parts.progress.recordTruncation(parts.extent);
  parts.hasStaleProducers = true;
}

/** Restores the producer state as of the new log end offset, so that retries are deduplicated. */
function* reloadProducers(parts: OpenLogState, read: NonblockingRead | null): Steps<void> {
  const { segments, producerState, environment } = parts;
  const { logStartOffset, logEndOffset } = parts.offsets;
  if (!producerState.rewindTo(logEndOffset)) {
    const { active, config: { producerIdExpirationMs } } = segments;
    // The replay normally starts at the snapshot that was taken when this segment was created.
    attempt(read, () => active.requireCached(0, active.size));
    producerState.reload(
      logStartOffset,
      logEndOffset,
      environment.clock.now(),
      producerIdExpirationMs,
    );
    const from = producerState.endOffset;
    try {
      yield* replayInSteps([...segments], producerState, logEndOffset);
    } catch (error) {
      if (!(error instanceof DamagedReadError)) throw error;
      producerState.endOffset = logEndOffset; // The repair rebuilds the state.
    }
    parts.integrity?.onReplay(from);
    producerState.takeSnapshot();
  }
  parts.hasStaleProducers = false;
}

function* truncateFullyInSteps(parts: OpenLogState, offset: number): Steps<void> {
  yield* dropSegments(parts, parts.segments.first.baseOffset);
  onRemoteRecordsDeleted(parts);
  restartAt(parts, offset);
  parts.leaderEpochs.truncateFromEnd(0);
}

function restartAt(parts: OpenLogState, offset: number): void {
  parts.segments.restartAt(offset);
  parts.producerState.restartAt(offset);
  parts.offsets.resetTo(offset);
  parts.purges.onEmptied();
  parts.hasStaleProducers = false;
  parts.progress.recordTruncation(parts.extent);
}
