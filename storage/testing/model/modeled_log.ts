/** Pairs a log with its model, and applies truncation, deletion and crash recovery to both. */
import { assert, assertEquals, assertThrows } from "../../../lib/testing/assert.ts";
import type { ManualClock } from "../../../lib/testing/manual_clock.ts";
import type { MemoryFiles } from "../../../lib/testing/memory_files.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type { PartitionLog } from "../../log/log.ts";
import { DEFAULT_LOG_CONFIG, type LogConfig } from "../../log/log_config.ts";
import type { LogManager } from "../../manager/log_manager.ts";
import { TEST_TOPIC_ID } from "../test_log.ts";
import { checkLog } from "./log_checks.ts";
import { type LogView, retainedFrom, viewLog } from "./log_view.ts";
import { ModelLog } from "./model_log.ts";
import type { LogStep } from "./steps.ts";

/** How far a truncation reaches: in batches from the end, or in offsets below the log start. */
const LAST_BATCHES = 4;
const DELETED_OFFSETS = 20;

/** The node that hosts a log. It may be killed in the middle of a step. */
export interface Environment {
  readonly clock: ManualClock;
  readonly files: MemoryFiles;
  readonly manager: LogManager;
  /** Whether the node has been killed, in which case its operations have no effect. */
  readonly isDead: boolean;
  /** Whether fsyncs are stalled until the disk is sped up. */
  readonly isSlow: boolean;
  endIteration(): void;
  /** Unblocks stalled fsyncs and waits for `done`. */
  settled<T>(done: Promise<T>): Promise<T>;
}

export type ShutdownKind = "clean" | "killed" | "power lost";

export class ModeledLog {
  log!: PartitionLog;
  model = new ModelLog();
  config: LogConfig;
  leaderEpoch = 0;
  /** The last leader epoch that was assigned before it had any records. */
  private announcedEpoch = -1;
  /** The log's contents after the last step. */
  view: LogView = { batches: [], segments: [], records: [] };
  /** Incremented by truncations and restarts, which invalidate fsyncs in progress. */
  private generation = 0;
  private isTruncating = false;
  /** The target offset of a full truncation in progress. */
  private restartingAt: number | null = null;
  /** Whether retention may delete segments during the current step. */
  private mayBeShortened = false;
  /** Violations found in callbacks, where an exception would go unnoticed. */
  private readonly violations: string[] = [];
  private round = 0;
  private incarnation = 0;

  constructor(
    readonly environment: Environment,
    readonly topic: string,
    config: Partial<LogConfig>,
  ) {
    this.config = { ...DEFAULT_LOG_CONFIG, ...config };
  }

  /** Attaches the log after it has been opened or reopened. */
  attach(log: PartitionLog): void {
    this.log = log;
    // Sometimes enable the journal, as for a replicated log, to cover both truncation paths.
    if (this.generation++ % 2 === 0) log.producerState.enableJournal();
  }

  /** Ignores the results of operations in flight, because the node was killed. */
  detach(): void {
    this.generation++;
  }

  /** Records an acknowledged end offset, unless the node is dead. */
  recordFlushed(endOffset: number): void {
    if (this.environment.isDead) return;
    const { log, model } = this;
    if (endOffset > log.logEndOffset) {
      this.violations.push(`acknowledged offset ${endOffset} is beyond the log end offset`);
    }
    model.flushedEnd = Math.max(model.flushedEnd, endOffset);
    if (log.config.flushMessages === 1) this.recordSynced(endOffset);
  }

  recordSynced(endOffset: number): void {
    if (this.environment.isDead) return;
    const { model } = this;
    model.flushedEnd = Math.max(model.flushedEnd, endOffset);
    model.syncedEnd = Math.max(model.syncedEnd, endOffset);
  }

  /** Records an fsync once `done` resolves, unless the log was truncated in the meantime. */
  recordSyncedAfter(done: Promise<unknown>, endOffset: number): Promise<void> {
    const { generation } = this;
    return done.then(() => {
      if (generation === this.generation) this.recordSynced(endOffset);
    });
  }

  async sync(): Promise<void> {
    this.environment.endIteration();
    const done = this.recordSyncedAfter(this.log.sync(), this.model.endOffset);
    if (!this.environment.isSlow) await done;
    else done.catch(() => {}); // The node may be killed before the fsync completes.
  }

  raiseHighWatermark(to: number): void {
    const { model, log } = this;
    const offset = model.highWatermark +
      Math.floor(to * (model.flushedEnd - model.highWatermark));
    assertEquals(log.raiseHighWatermark(offset), offset > model.highWatermark);
    model.highWatermark = Math.max(model.highWatermark, offset);
  }

  beginLeaderEpoch(announce: boolean): void {
    this.leaderEpoch++;
    if (!announce) return;
    this.announcedEpoch = this.leaderEpoch;
    this.log.leaderEpochs.assign(this.leaderEpoch, this.log.logEndOffset);
  }

  configure(change: Partial<LogConfig>): void {
    this.config = { ...this.config, ...change };
    this.log.config = this.config;
  }

  private truncationPoint({ to, where }: LogStep & { do: "truncate" }): number {
    const { startOffset, endOffset, highWatermark, batches } = this.model;
    const between = (low: number, high: number) => low + Math.round(to * (high - low));
    const from = {
      uncommitted: highWatermark,
      "in a batch": highWatermark,
      anywhere: startOffset,
      "the last batches": Math.max(startOffset, batches.at(-LAST_BATCHES)?.baseOffset ?? 0),
      deleted: Math.max(0, startOffset - DELETED_OFFSETS),
    }[where];
    if (where === "in a batch") return between(from, endOffset);
    if (where === "deleted") return between(from, startOffset);
    const bases = batches.map(({ baseOffset }) => baseOffset).filter((base) => base >= from);
    return [...bases, endOffset][between(0, bases.length)];
  }

  async truncate(step: LogStep & { do: "truncate" }): Promise<void> {
    const { log, model, environment } = this;
    const offset = this.truncationPoint(step);
    const isTruncated = offset < model.endOffset;
    const isRestart = isTruncated && offset < log.segments.first.baseOffset;
    if (isRestart) this.expectRestart(offset);
    else if (isTruncated) {
      const containing = model.batches.find(({ lastOffset }) => lastOffset >= offset);
      this.expectEnd(Math.min(offset, containing?.baseOffset ?? offset));
    }
    assertEquals(
      await environment.settled(environment.manager.truncateTo(log, offset)),
      isTruncated,
    );
    if (environment.isDead) return;
    this.isTruncating = false;
    if (isRestart) this.endRestart(offset);
    else if (isTruncated) model.truncateTo(offset, environment.clock.now());
    model.checkpointedStart = Math.min(model.checkpointedStart, model.startOffset);
  }

  async truncateFully(ahead: number): Promise<void> {
    const { log, model, environment } = this;
    const offset = Math.max(0, model.endOffset + ahead);
    // An empty log skips ahead without an fsync, because undoing that loses and restores no record.
    const mayBeUndone = log.size === 0 && offset > log.logEndOffset;
    const { checkpointedStart } = model;
    this.expectRestart(offset);
    await environment.settled(environment.manager.truncateFullyAndStartAt(log, offset));
    if (environment.isDead) return;
    this.endRestart(offset);
    if (mayBeUndone) model.checkpointedStart = checkpointedStart;
    model.skippedTo = mayBeUndone ? offset : null;
  }

  /** Allows records at or after `offset` to be missing from now on. */
  private expectEnd(offset: number): void {
    const { model } = this;
    this.generation++;
    this.isTruncating = true;
    model.flushedEnd = Math.min(model.flushedEnd, offset);
    model.syncedEnd = Math.min(model.syncedEnd, offset);
    model.checkpointedStart = Math.min(model.checkpointedStart, offset);
  }

  private expectRestart(offset: number): void {
    this.expectEnd(0);
    this.restartingAt = offset;
  }

  private endRestart(offset: number): void {
    this.model.restartAt(offset);
    this.model.checkpointedStart = offset;
    this.recordSynced(offset);
    this.isTruncating = false;
    this.restartingAt = null;
  }

  deleteRecords(before: number): void {
    const { log, model } = this;
    const beyond = () => log.raiseLogStart(model.highWatermark + 1);
    assertEquals(assertThrows(beyond, KafkaError).errorName, "OFFSET_OUT_OF_RANGE");
    const offset = model.startOffset +
      Math.floor(before * (model.highWatermark - model.startOffset));
    model.startMax = Math.max(model.startMax, offset);
    log.raiseLogStart(offset);
    model.startOffset = offset;
    assert(log.segments.count === 1 || log.segments.closed[0].baseOffset <= offset);
  }

  /** The log start offset that retention should produce, based on the current view. */
  private get retainedFrom(): number {
    const { config, model, environment } = this;
    return retainedFrom(this.view, model.startOffset, {
      ...config,
      highWatermark: model.highWatermark,
      nowMs: environment.clock.now(),
    });
  }

  /** An upper bound on `retainedFrom` that allows for concurrent compaction. */
  private get retainedFromAtMost(): number {
    const { compact, delete: deletes } = this.config;
    return compact && deletes ? this.model.highWatermark : this.retainedFrom;
  }

  enforceRetention(): void {
    const { log, model } = this;
    const expected = this.retainedFrom;
    model.startMax = Math.max(model.startMax, expected);
    while (log.enforceRetention().length > 0);
    // The view lacks the exact age of compacted, partially hidden and empty segments.
    const isExact = model.cleanableEnd === 0 &&
      this.view.segments.every(({ isPartlyHidden, batches, size }) =>
        !isPartlyHidden && (batches.length > 0 || (size === 0 && this.view.segments.length === 1))
      );
    if (isExact) assertEquals(log.logStartOffset, expected, "log start offset after retention");
    this.applyRetention();
  }

  /** Updates the model after retention has advanced the log start offset. */
  private applyRetention(): void {
    const { log, model } = this;
    if (log.logStartOffset <= model.startOffset) return;
    const allowed = this.retainedFromAtMost;
    assert(
      log.logStartOffset <= allowed,
      `retention deleted up to offset ${log.logStartOffset}, but the limit is ${allowed}`,
    );
    model.startOffset = log.logStartOffset;
    model.startMax = Math.max(model.startMax, log.logStartOffset);
  }

  /** Records which offsets become eligible for compaction and retention in the next `ms` ms. */
  recordCleanable(ms: number): void {
    const { log, model, config, environment } = this;
    this.mayBeShortened = true;
    if (!config.compact) return;
    const youngest = environment.clock.now() + ms - config.minCompactionLagMs;
    const tooYoung = this.view.segments.slice(0, -1).find(({ endOffset, batches }) =>
      endOffset > model.cleanableEnd && config.minCompactionLagMs > 0 &&
      batches.some(({ maxTimestamp }) => maxTimestamp > youngest)
    );
    const end = Math.min(
      model.highWatermark,
      log.activeSegmentOffset,
      tooYoung?.baseOffset ?? Infinity,
    );
    model.markCleanable(end, environment.clock.now(), environment.clock.now() + ms);
  }

  /** Changes each time the topic is re-created. */
  get topicId(): string {
    return `${this.incarnation}`.padStart(TEST_TOPIC_ID.length, "A");
  }

  open(): PartitionLog {
    return this.environment.manager.open(
      { topic: this.topic, partition: 0 },
      this.topicId,
      this.config,
    );
  }

  /** Deletes and re-creates the topic. The controller assigns the new ID before the node acts. */
  recreate(): void {
    this.incarnation++;
    this.model = new ModelLog();
    this.leaderEpoch = 0;
    this.view = { batches: [], segments: [], records: [] };
    this.environment.manager.delete(this.log.partition);
    this.attach(this.open());
    this.environment.endIteration();
    this.view = viewLog(this.log, null);
  }

  /** A clean shutdown fsyncs all records and checkpoints. */
  onCleanShutdown(): void {
    const { model } = this;
    this.recordSynced(model.endOffset);
    model.checkpointedStart = model.startOffset;
  }

  /** Checks the recovered log after a restart and updates the model to match. */
  onRestarted(shutdown: ShutdownKind): void {
    const { log, model } = this;
    const { logStartOffset: start, logEndOffset: end } = log;
    const at = this.restartingAt;
    if (this.mayBeShortened) model.startMax = Math.max(model.startMax, this.retainedFromAtMost);
    const startMax = Math.max(model.startOffset, model.startMax, at ?? 0);
    this.view = viewLog(log, null);
    if (at !== null && end === at && this.view.batches.length === 0) model.restartAt(at);
    this.restartingAt = null;
    if (this.isTruncating) model.allowCompactedMissing(this.environment.clock.now());
    this.isTruncating = false;
    const durableEnd = shutdown === "power lost" ? model.syncedEnd : model.flushedEnd;
    assert(
      end >= model.lastRecordEnd(durableEnd),
      `log end offset ${end} is below the durable offset ${durableEnd}`,
    );
    assert(end <= model.endOffset, `log end offset ${end} is above the model's ${model.endOffset}`);
    assert(start >= model.checkpointedStart, `log start offset ${start} is below the checkpoint`);
    assert(start <= startMax, `log start offset ${start} is above the limit ${startMax}`);
    if (shutdown === "clean") assertEquals(start, model.startOffset, "log start offset");
    for (const batch of model.batches) {
      if (batch.baseOffset >= start && batch.baseOffset < model.startOffset) {
        batch.wasDeleted = true;
      }
    }
    model.startOffset = start;
    if (shutdown === "power lost") {
      const present = new Set(this.view.records.map(({ offset }) => offset));
      model.loseUnsynced((offset) => present.has(offset), this.environment.clock.now());
    }
    model.loseEnd(end);
    const hwMax = Math.max(model.highWatermark, start);
    assert(log.highWatermark <= hwMax, `high watermark ${log.highWatermark} is too high`);
    model.highWatermark = log.highWatermark;
    model.flushedEnd = end;
    // An empty log skips ahead without an fsync, and a kill does not make that durable.
    const mayBeUndone = start === end || (start === model.skippedTo && model.syncedEnd <= start);
    if (shutdown !== "killed" || !mayBeUndone) model.checkpointedStart = start;
    model.resetKnownBatches();
    this.leaderEpoch++;
  }

  /** Checks the log against the model. */
  check(): void {
    this.applyRetention();
    this.mayBeShortened = false;
    assertEquals(this.violations, []);
    const { log, model, environment } = this;
    this.view = viewLog(log, this.view);
    checkLog({
      log,
      model,
      view: this.view,
      files: environment.files,
      nowMs: environment.clock.now(),
      announcedEpoch: this.announcedEpoch,
      cleanedOffset: environment.manager.directories[0].cleanedOffset(log) ?? 0,
      round: this.round++,
    });
  }
}
