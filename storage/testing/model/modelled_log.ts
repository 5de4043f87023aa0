/** One log of a node beside its model: what cuts and shortens it, and what a crash may leave of it. */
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

/** How many batches are cut where only the last ones are, and how far back where the log is cut before its start. */
const LAST_BATCHES = 4;
const DELETED_OFFSETS = 20;

/** What a log is on: a node that may be killed in the midst of a step. */
export interface World {
  readonly clock: ManualClock;
  readonly files: MemoryFiles;
  readonly manager: LogManager;
  /** Whether the node is dead already: nothing that it does counts. */
  readonly isDead: boolean;
  /** Whether syncs do not end before the device is told to be fast. */
  readonly isSlow: boolean;
  endTurn(): void;
  /** Lets all syncs end that are under way, and waits for what they are for. */
  settled<T>(done: Promise<T>): Promise<T>;
}

/** How a node came to its end. */
export type Ending = "clean" | "killed" | "power lost";

export class ModelledLog {
  log!: PartitionLog;
  model = new ModelLog();
  config: LogConfig;
  leaderEpoch = 0;
  /** The last one that the log was told of before it had records of it. */
  private announcedEpoch = -1;
  /** What the log showed of itself after the last step. */
  view: LogView = { batches: [], segments: [], records: [] };
  /** Counts what makes syncs that are under way worth nothing: cuts and restarts. */
  private generation = 0;
  private isBeingCut = false;
  /** Where the log begins if it is cut fully, and that ends well. */
  private restartingAt: number | null = null;
  /** Whether retention may delete something in the step that is under way. */
  private mayBeShortened = false;
  /** What was wrong where nobody would have heard it. */
  private readonly complaints: string[] = [];
  private turn = 0;
  private incarnation = 0;

  constructor(readonly world: World, readonly topic: string, config: Partial<LogConfig>) {
    this.config = { ...DEFAULT_LOG_CONFIG, ...config };
  }

  /** The node that has the log now. */
  attach(log: PartitionLog): void {
    this.log = log;
    // As with other replicas: what is cut may be known without reading.
    if (this.generation++ % 2 === 0) log.producerState.keepJournal();
  }

  /** The node is dead: whatever comes of what it has begun is nothing any more. */
  detach(): void {
    this.generation++;
  }

  /** Notes how far the log is safe, unless the node is dead. */
  noteFlushed(endOffset: number): void {
    if (this.world.isDead) return;
    const { log, model } = this;
    if (endOffset > log.logEndOffset) this.complaints.push(`${endOffset} is no safe end`);
    model.flushedEnd = Math.max(model.flushedEnd, endOffset);
    if (log.config.flushMessages === 1) this.noteSynced(endOffset);
  }

  noteSynced(endOffset: number): void {
    if (this.world.isDead) return;
    const { model } = this;
    model.flushedEnd = Math.max(model.flushedEnd, endOffset);
    model.syncedEnd = Math.max(model.syncedEnd, endOffset);
  }

  /** Something is on the device once `done` fulfils, if the log is not cut meanwhile. */
  noteSyncedWhen(done: Promise<unknown>, endOffset: number): Promise<void> {
    const { generation } = this;
    return done.then(() => {
      if (generation === this.generation) this.noteSynced(endOffset);
    });
  }

  async sync(): Promise<void> {
    this.world.endTurn();
    const done = this.noteSyncedWhen(this.log.sync(), this.model.endOffset);
    if (!this.world.isSlow) await done;
    else done.catch(() => {}); // The node may be dead before the device is fast.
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
    const { log, model, world } = this;
    const offset = this.truncationPoint(step);
    const isCut = offset < model.endOffset;
    const isRestart = isCut && offset < log.segments.first.baseOffset;
    if (isRestart) this.expectRestart(offset);
    else if (isCut) {
      const held = model.batches.find(({ lastOffset }) => lastOffset >= offset);
      this.expectEnd(Math.min(offset, held?.baseOffset ?? offset));
    }
    assertEquals(await world.settled(world.manager.truncateTo(log, offset)), isCut);
    if (world.isDead) return;
    this.isBeingCut = false;
    if (isRestart) this.endRestart(offset);
    else if (isCut) model.cutAt(offset, world.clock.now());
    model.checkpointedStart = Math.min(model.checkpointedStart, model.startOffset);
  }

  async truncateFully(ahead: number): Promise<void> {
    const { log, model, world } = this;
    const offset = Math.max(0, model.endOffset + ahead);
    this.expectRestart(offset);
    await world.settled(world.manager.truncateFullyAndStartAt(log, offset));
    if (!world.isDead) this.endRestart(offset);
  }

  /** From now on what lies at or behind `offset` may be gone. */
  private expectEnd(offset: number): void {
    const { model } = this;
    this.generation++;
    this.isBeingCut = true;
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
    this.noteSynced(offset);
    this.isBeingCut = false;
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

  /** Where retention lets the log begin, by what is seen of it. */
  private get retainedFrom(): number {
    const { config, model, world } = this;
    return retainedFrom(this.view, model.startOffset, {
      ...config,
      highWatermark: model.highWatermark,
      nowMs: world.clock.now(),
    });
  }

  /** The same where something may be compacted meanwhile. */
  private get retainedFromAtMost(): number {
    const { compact, delete: deletes } = this.config;
    return compact && deletes ? this.model.highWatermark : this.retainedFrom;
  }

  enforceRetention(): void {
    const { log, model } = this;
    const expected = this.retainedFrom;
    model.startMax = Math.max(model.startMax, expected);
    while (log.enforceRetention().length > 0);
    // What compaction leaves, what is hidden, and what is empty may be younger than what is seen.
    const isExact = model.openedUpTo === 0 &&
      this.view.segments.every(({ isPartlyHidden, batches, size }) =>
        !isPartlyHidden && (batches.length > 0 || (size === 0 && this.view.segments.length === 1))
      );
    if (isExact) assertEquals(log.logStartOffset, expected, "what retention leaves");
    this.noteRetention();
  }

  /** Takes over where retention has let the log begin. */
  private noteRetention(): void {
    const { log, model } = this;
    if (log.logStartOffset <= model.startOffset) return;
    const allowed = this.retainedFromAtMost;
    assert(log.logStartOffset <= allowed, `${log.logStartOffset} are deleted, not ${allowed}`);
    model.startOffset = log.logStartOffset;
    model.startMax = Math.max(model.startMax, log.logStartOffset);
  }

  /** Notes what is open to compaction, and to retention, while `ms` milliseconds pass. */
  noteOpen(ms: number): void {
    const { log, model, config, world } = this;
    this.mayBeShortened = true;
    if (!config.compact) return;
    const youngest = world.clock.now() + ms - config.minCompactionLagMs;
    const tooYoung = this.view.segments.slice(0, -1).find(({ endOffset, batches }) =>
      endOffset > model.openedUpTo && config.minCompactionLagMs > 0 &&
      batches.some(({ maxTimestamp }) => maxTimestamp > youngest)
    );
    const end = Math.min(
      model.highWatermark,
      log.activeSegmentOffset,
      tooYoung?.baseOffset ?? Infinity,
    );
    model.openUpTo(end, world.clock.now(), world.clock.now() + ms);
  }

  /** Changes each time the topic is re-created. */
  get topicId(): string {
    return `${this.incarnation}`.padStart(TEST_TOPIC_ID.length, "A");
  }

  open(): PartitionLog {
    return this.world.manager.open({ topic: this.topic, partition: 0 }, this.topicId, this.config);
  }

  /** The topic is deleted and created again. The controller has decided that before the node acts. */
  recreate(): void {
    this.incarnation++;
    this.model = new ModelLog();
    this.leaderEpoch = 0;
    this.view = { batches: [], segments: [], records: [] };
    this.world.manager.delete(this.log.partition);
    this.attach(this.open());
    this.world.endTurn();
    this.view = viewLog(this.log, null);
  }

  /** An orderly stop brings everything to the device, checkpoints included. */
  noteStopped(): void {
    const { model } = this;
    this.noteSynced(model.endOffset);
    model.checkpointedStart = model.startOffset;
  }

  /** Takes over what is left after the node was started again. */
  noteRestarted(ending: Ending): void {
    const { log, model } = this;
    const { logStartOffset: start, logEndOffset: end } = log;
    const at = this.restartingAt;
    if (this.mayBeShortened) model.startMax = Math.max(model.startMax, this.retainedFromAtMost);
    const startMax = Math.max(model.startOffset, model.startMax, at ?? 0);
    this.view = viewLog(log, null);
    if (at !== null && end === at && this.view.batches.length === 0) model.restartAt(at);
    this.restartingAt = null;
    if (this.isBeingCut) model.forgiveCompacted(this.world.clock.now());
    this.isBeingCut = false;
    const safeEnd = ending === "power lost" ? model.syncedEnd : model.flushedEnd;
    assert(end >= model.lastRecordEnd(safeEnd), `the log ends at ${end}, safe is ${safeEnd}`);
    assert(end <= model.endOffset, `the log ends at ${end}, not beyond ${model.endOffset}`);
    assert(start >= model.checkpointedStart, `${start} is where the log begins`);
    assert(start <= startMax, `the log begins at ${start}, not beyond ${startMax}`);
    if (ending === "clean") assertEquals(start, model.startOffset, "the log's start");
    model.startOffset = start;
    if (ending === "power lost") {
      const present = new Set(this.view.records.map(({ offset }) => offset));
      model.loseUnsynced((offset) => present.has(offset), this.world.clock.now());
    }
    model.loseEnd(end);
    const hwMax = Math.max(model.highWatermark, start);
    assert(log.highWatermark <= hwMax, `the high watermark is at ${log.highWatermark}`);
    model.highWatermark = log.highWatermark;
    model.flushedEnd = end;
    model.checkpointedStart = start;
    model.forgetBatches();
    this.leaderEpoch++;
  }

  /** Holds the log against the model. */
  check(): void {
    this.noteRetention();
    this.mayBeShortened = false;
    assertEquals(this.complaints, []);
    const { log, model, world } = this;
    this.view = viewLog(log, this.view);
    checkLog({
      log,
      model,
      view: this.view,
      files: world.files,
      nowMs: world.clock.now(),
      announcedEpoch: this.announcedEpoch,
      cleanedOffset: world.manager.directories[0].cleanedOffset(log) ?? 0,
      turn: this.turn++,
    });
  }
}
