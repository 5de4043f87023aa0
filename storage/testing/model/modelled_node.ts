/**
 * A node with some logs beside their models. Steps are done to both, and compared; the node is
 * restarted, killed, or loses its power, between steps and in the midst of them.
 */
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { inLaterTurn } from "../../../lib/async/clock.ts";
import { ManualClock } from "../../../lib/testing/manual_clock.ts";
import { MemoryFiles } from "../../../lib/testing/memory_files.ts";
import type { Patch } from "../../../lib/testing/patches.ts";
import type { CleaningRunner } from "../../cleaner/cleaning.ts";
import { ENTRY_BYTES } from "../../cleaner/offset_map.ts";
import type { LogConfig } from "../../log/log_config.ts";
import type { LogManager } from "../../manager/log_manager.ts";
import { TEST_TIME_MS } from "../batches.ts";
import { FLUSH_CHECK_MS, START_CHECKPOINT_MS, TestManager } from "../test_manager.ts";
import { type Ending, ModelledLog, type World } from "./modelled_log.ts";
import { findByTime, findLargestTime, readFrom } from "./modelled_reads.ts";
import { ModelledWrites } from "./modelled_writes.ts";
import { afterPowerLoss } from "./power_loss.ts";
import { SlowCleaning } from "./slow_cleaning.ts";
import type { Interruption, LogStep, NodeStep, SimpleStep, Step } from "./steps.ts";
import { Trap } from "./trap.ts";

const BACKOFF_MS = 100;

/** So few that files are closed and opened again all the time. */
const OPEN_FILES_MAX = 3;

/** Steps in which something is cut: by a truncation, or by recovery. */
const CUTTING: ReadonlySet<string> = new Set<SimpleStep["do"]>([
  "truncate",
  "truncate fully",
  "restart",
  "kill",
  "lose power",
]);

const CHECKPOINT_KINDS = {
  "recovery points": "recoveryPoints",
  "high watermarks": "highWatermarks",
  "log starts": "logStartOffsets",
} as const;

/** How often each thing was done. */
export type Counts = Map<string, number>;

/** What a test makes go wrong. */
export interface Fault {
  readonly runner?: (runner: CleaningRunner, files: MemoryFiles) => CleaningRunner;
  /** What is done to a disk before a node is started on it. */
  readonly disk?: (files: MemoryFiles) => void;
  /** Changes the product's classes. Returns what changes them back. */
  readonly patch?: Patch;
}

export interface NodeOptions {
  readonly configs: readonly Partial<LogConfig>[];
  readonly tailBytesMax: number;
  readonly fault?: Fault | null;
  readonly counts?: Counts;
}

export class ModelledNode implements World {
  readonly clock = new ManualClock(TEST_TIME_MS);
  files = new MemoryFiles(() => this.clock.now());
  private node!: TestManager;
  /** Whose logs count; null while a node that was killed is given up. */
  private told: TestManager["manager"] | null = null;
  private cleaning!: SlowCleaning;
  private readonly logs: readonly ModelledLog[];
  private readonly writes: readonly ModelledWrites[];
  private trap: Trap | null = null;
  /** What lets a slow device be fast again. */
  private speedUp: (() => void) | null = null;
  private keysMax = 100;

  private constructor(private readonly options: NodeOptions) {
    this.logs = options.configs.map((config, i) => new ModelledLog(this, `topic${i}`, config));
    this.writes = this.logs.map((log) => new ModelledWrites(log));
  }

  /** A node that begins on an empty disk. */
  static async start(options: NodeOptions): Promise<ModelledNode> {
    const node = new ModelledNode(options);
    await node.begin(node.files, "clean");
    return node;
  }

  get manager(): LogManager {
    return this.node.manager;
  }

  get isDead(): boolean {
    return this.trap !== null && this.trap.disk !== null;
  }

  get isSlow(): boolean {
    return this.speedUp !== null;
  }

  private count(what: string): void {
    const { counts } = this.options;
    counts?.set(what, (counts.get(what) ?? 0) + 1);
  }

  endTurn(): void {
    this.node.endTurn();
  }

  async settled<T>(done: Promise<T>): Promise<T> {
    this.makeFast();
    return await done;
  }

  private makeSlow(): void {
    if (this.isSlow) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.files.slowness = promise;
    this.speedUp = resolve;
  }

  private makeFast(): void {
    // Cleaning may have waited for the device.
    if (this.isSlow) { for (const log of this.logs) log.noteOpen(0); }
    this.files.slowness = null;
    this.speedUp?.();
    this.speedUp = null;
  }

  /** Does a step and holds the logs against their models. */
  async run(step: Step): Promise<void> {
    this.count("steps");
    this.count(step.do);
    if (step.do === "interrupt") await this.interrupt(step);
    else await this.perform(step);
    await this.settle();
    for (const log of this.logs) log.check();
    assertEquals(this.node.lines.filter(({ level }) => level === "error"), []);
  }

  /** Lets everything come to its end that waits for no time to pass. */
  private async settle(): Promise<void> {
    await new Promise<void>((resolve) => inLaterTurn(resolve));
  }

  private async perform(step: SimpleStep): Promise<void> {
    if ("log" in step) await this.performOn(this.logs[step.log], this.writes[step.log], step);
    else await this.performOnNode(step);
  }

  private performOn(log: ModelledLog, writes: ModelledWrites, step: LogStep): void | Promise<void> {
    switch (step.do) {
      case "append":
        return writes.append(step);
      case "produce":
        return writes.produce(step);
      case "retry":
        return writes.retry(step.producer, step.back);
      case "skip a sequence number":
        return writes.skipSequence(step.producer);
      case "bump a producer's epoch":
        return writes.bumpEpoch(step.producer);
      case "fence a producer":
        return writes.fence(step.producer);
      case "raise the high watermark":
        return log.raiseHighWatermark(step.to);
      case "sync":
        return log.sync();
      case "read":
        return readFrom(log, step);
      case "find by time":
        return findByTime(log, step.at, step.more);
      case "find the largest time":
        return findLargestTime(log);
      case "truncate":
        return log.truncate(step);
      case "truncate fully":
        return log.truncateFully(step.ahead);
      case "delete records":
        return log.deleteRecords(step.before);
      case "enforce retention":
        return log.enforceRetention();
      case "expire producers":
        return log.log.expireProducers();
      case "begin a leader epoch":
        return log.beginLeaderEpoch(step.announce);
      case "configure":
        return log.configure(step.change);
      case "recreate":
        return log.recreate();
    }
  }

  private performOnNode(step: NodeStep): void | Promise<void> {
    switch (step.do) {
      case "end the turn":
        return this.endTurn();
      case "pass time":
        return this.passTime(step.ms);
      case "clean":
        return this.clean(step);
      case "end cleaning":
        return this.endCleaning();
      case "checkpoint":
        return this.checkpoint(step.which);
      case "slow down the device":
        return this.makeSlow();
      case "speed up the device":
        return this.makeFast();
      case "restart":
        return this.restart();
      case "kill":
        return this.end(this.files.copy(), "killed");
      case "lose power":
        return this.end(afterPowerLoss(this.files, step.seed), "power lost");
    }
  }

  /** Lets time pass, in which the node's periodic work has its turn. */
  private async passTime(ms: number): Promise<void> {
    this.endTurn();
    for (const log of this.logs) log.noteOpen(ms);
    const before = this.logs.map(({ model }) => ({
      start: model.startOffset,
      end: model.flushedEnd,
    }));
    this.clock.advance(ms);
    await this.settle();
    if (this.isDead) return;
    this.logs.forEach((log, i) => {
      const { start, end } = before[i];
      if (!this.isSlow && ms > START_CHECKPOINT_MS) log.model.checkpointedStart = start;
      if (!this.isSlow && ms >= log.config.flushMs + FLUSH_CHECK_MS) log.noteSynced(end);
    });
  }

  private async clean({ keysMax, isSlow, commit }: NodeStep & { do: "clean" }): Promise<void> {
    this.endTurn();
    if (commit) { for (const log of this.logs) log.raiseHighWatermark(1); }
    this.keysMax = keysMax;
    this.setCleaner();
    this.cleaning.isSlow = isSlow;
    await this.passTime(BACKOFF_MS);
    this.cleaning.isSlow = false;
  }

  /** What was cleaned is heard of; the node may go on with other logs at once. */
  private endCleaning(): void {
    this.endTurn();
    for (const log of this.logs) log.noteOpen(0);
    this.cleaning.end();
  }

  private setCleaner(): void {
    this.node.cleanerSettings = {
      ...this.node.cleanerSettings,
      backoffMs: BACKOFF_MS,
      dedupeBufferSize: this.keysMax * ENTRY_BYTES,
      ioBufferLoadFactor: 1,
      ioBufferSize: 600,
    };
  }

  private async checkpoint(which: (NodeStep & { do: "checkpoint" })["which"]): Promise<void> {
    const { io, directories: [directory] } = this.manager;
    const starts = this.logs.map(({ model }) => model.startOffset);
    const written = io.checkpointsOf(directory).write(CHECKPOINT_KINDS[which]);
    if (this.isSlow) return;
    await written;
    if (which !== "log starts" || this.isDead) return;
    this.logs.forEach(({ model }, i) => model.checkpointedStart = starts[i]);
  }

  private async restart(): Promise<void> {
    this.makeFast();
    await this.manager.close(1);
    if (this.isDead) return;
    for (const log of this.logs) log.noteStopped();
    this.noteCompacted();
    await this.begin(this.files, "clean");
  }

  /** The node is no more; another one begins on what it has left. */
  private async end(files: MemoryFiles, ending: Ending): Promise<void> {
    this.told = null;
    for (const log of this.logs) log.detach();
    this.manager.abandon();
    this.files.slowness = null;
    this.speedUp = null;
    this.noteCompacted();
    await this.begin(files, ending);
  }

  private noteCompacted(): void {
    for (const { message } of this.node.lines) if (message === "log compacted") this.count(message);
  }

  /** Starts a node on a disk, and takes over what it finds of the logs. */
  private async begin(files: MemoryFiles, ending: Ending): Promise<void> {
    const { clock, options } = this;
    const { fault, tailBytesMax } = options;
    this.files = files;
    this.trap?.arm(files);
    fault?.disk?.(files);
    this.node = new TestManager(files, ["/data"], OPEN_FILES_MAX, {
      clock,
      tailBytesMax,
      runner: (runner) =>
        this.cleaning = new SlowCleaning(fault?.runner?.(runner, files) ?? runner),
    });
    const { manager } = this.node;
    this.told = manager;
    manager.onFlushed((flushed, endOffset) => {
      if (this.told !== manager) return;
      this.logs.find(({ log }) => log === flushed)?.noteFlushed(endOffset);
    });
    this.setCleaner();
    manager.reconfigureCleaner();
    manager.removeDeletedFolders(0);
    const [directory] = manager.directories;
    for (const folder of manager.folders.current()) {
      const { topicId } = this.logs.find(({ topic }) => folder.name === `${topic}-0`)!;
      if (manager.folders.belongsTo(folder, topicId)) continue;
      manager.folders.putAside(folder);
      this.count("stray after a crash");
    }
    const existing = this.logs.filter(({ topic }) => files.exists(`/data/${topic}-0`));
    await manager.recover(existing.map(({ topic, topicId, config }) => ({
      partition: { topic, partition: 0 },
      topicId,
      config,
      directory,
    })));
    for (const log of this.logs) log.attach(log.open());
    await manager.start();
    if (this.isDead) return;
    for (const log of this.logs) log.noteRestarted(ending);
  }

  /** Does a step, in the midst of which the node comes to its end. */
  private async interrupt({ step, at, renaming, powerSeed }: Interruption): Promise<void> {
    const take = (files: MemoryFiles) =>
      powerSeed === null ? files.copy() : afterPowerLoss(files, powerSeed);
    const trap = new Trap(at, renaming, take);
    this.trap = trap;
    trap.arm(this.files);
    try {
      await this.perform(step);
      await this.settle();
    } catch (error) {
      // Whatever a dead node says is heard by nobody.
      if (trap.disk === null) throw error;
    }
    this.trap = null;
    this.files.failure = () => null;
    this.count(trap.disk === null ? "ended after a step" : `ended during: ${step.do}`);
    const hasPower = powerSeed === null && step.do !== "lose power";
    const ending = hasPower ? "killed" : "power lost";
    await this.end(trap.disk ?? take(this.files), ending);
    // What was being cut when the node was killed may come back with a power loss, until it is synced.
    if (hasPower && CUTTING.has(step.do)) { for (const log of this.logs) await log.sync(); }
  }

  /** Ends the run in order: everything must be there then. */
  async finish(): Promise<void> {
    await this.run({ do: "restart" });
    this.noteCompacted();
    assert(!this.isDead);
  }
}
