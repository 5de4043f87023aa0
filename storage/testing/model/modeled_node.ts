/**
 * A node whose logs are paired with models. Each step is applied to both, and the results are
 * compared. The node can restart, crash or lose power between steps or in the middle of one.
 */
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { inNextIteration } from "../../../lib/async/clock.ts";
import { ManualClock } from "../../../lib/testing/manual_clock.ts";
import { MemoryFiles } from "../../../lib/testing/memory_files.ts";
import type { Patch } from "../../../lib/testing/patches.ts";
import type { CleaningRunner } from "../../cleaner/cleaning.ts";
import { ENTRY_BYTES } from "../../cleaner/offset_map.ts";
import type { LogConfig } from "../../log/log_config.ts";
import type { LogManager } from "../../manager/log_manager.ts";
import { TEST_TIME_MS } from "../batches.ts";
import { checkIntegrity } from "./integrity_checks.ts";
import { FLUSH_CHECK_MS, START_CHECKPOINT_MS, TestManager } from "../test_manager.ts";
import { type Environment, ModeledLog, type ShutdownKind } from "./modeled_log.ts";
import { findByTime, findLargestTime, readFrom } from "./modeled_reads.ts";
import { ModeledWrites } from "./modeled_writes.ts";
import { afterPowerLoss } from "./power_loss.ts";
import { SlowCleaning } from "./slow_cleaning.ts";
import type { Interruption, LogStep, NodeStep, SimpleStep, Step } from "./steps.ts";
import { Trap } from "./trap.ts";
import { ONLY_REPLICA } from "../../recovery/recovery_table.ts";

const BACKOFF_MS = 100;

/** Low enough that files are constantly closed and reopened. */
const OPEN_FILES_MAX = 3;

/** The steps that can truncate a log, either directly or during recovery. */
const TRUNCATING_STEPS: ReadonlySet<string> = new Set<SimpleStep["do"]>([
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

/** How often each step or event occurred. */
export type Counts = Map<string, number>;

/** A bug that a test injects. */
export interface Fault {
  readonly runner?: (runner: CleaningRunner, files: MemoryFiles) => CleaningRunner;
  /** Modifies the disk before a node starts on it. */
  readonly disk?: (files: MemoryFiles) => void;
  /** Patches production classes and returns a function that undoes the patch. */
  readonly patch?: Patch;
}

export interface NodeOptions {
  readonly configs: readonly Partial<LogConfig>[];
  readonly tailBytesMax: number;
  readonly fault?: Fault | null;
  readonly counts?: Counts;
}

/** The steps after which all segments are verified. */
const VERIFIED_STEPS: ReadonlySet<Step["do"]> = new Set([
  "restart",
  "interrupt",
  "lose power",
  "clean",
]);

export class ModeledNode implements Environment {
  readonly clock = new ManualClock(TEST_TIME_MS);
  files = new MemoryFiles(() => this.clock.now());
  private node!: TestManager;
  /** The manager whose notifications apply, or null while a killed node is being discarded. */
  private activeManager: TestManager["manager"] | null = null;
  private cleaning!: SlowCleaning;
  private readonly logs: readonly ModeledLog[];
  private readonly writes: readonly ModeledWrites[];
  private trap: Trap | null = null;
  /** Unblocks stalled fsyncs. */
  private speedUp: (() => void) | null = null;
  private keysMax = 100;

  private constructor(private readonly options: NodeOptions) {
    this.logs = options.configs.map((config, i) => new ModeledLog(this, `topic${i}`, config));
    this.writes = this.logs.map((log) => new ModeledWrites(log));
  }

  /** Starts a node on an empty disk. */
  static async start(options: NodeOptions): Promise<ModeledNode> {
    const node = new ModeledNode(options);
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

  private count(event: string): void {
    const { counts } = this.options;
    counts?.set(event, (counts.get(event) ?? 0) + 1);
  }

  endIteration(): void {
    this.node.endIteration();
  }

  async settled<T>(done: Promise<T>): Promise<T> {
    this.resumeDisk();
    return await done;
  }

  private stallDisk(): void {
    if (this.isSlow) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.files.diskDelay = promise;
    this.speedUp = resolve;
  }

  private resumeDisk(): void {
    // Compaction may have been waiting for an fsync.
    if (this.isSlow) { for (const log of this.logs) log.recordCleanable(0); }
    this.files.diskDelay = null;
    this.speedUp?.();
    this.speedUp = null;
  }

  /** Runs a step and checks the logs against their models. */
  async run(step: Step): Promise<void> {
    this.count("steps");
    this.count(step.do);
    if (step.do === "interrupt") await this.interrupt(step);
    else await this.perform(step);
    await this.settle();
    for (const log of this.logs) log.check();
    if (VERIFIED_STEPS.has(step.do) && !this.isSlow) {
      for (const log of this.manager.all) await checkIntegrity(log);
    }
    assertEquals(this.node.lines.filter(({ level }) => level === "error"), []);
  }

  /** Waits for all work that does not depend on the clock. */
  private async settle(): Promise<void> {
    await new Promise<void>((resolve) => inNextIteration(resolve));
  }

  private async perform(step: SimpleStep): Promise<void> {
    if ("log" in step) await this.performOn(this.logs[step.log], this.writes[step.log], step);
    else await this.performOnNode(step);
  }

  private performOn(log: ModeledLog, writes: ModeledWrites, step: LogStep): void | Promise<void> {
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
      case "find by timestamp":
        return findByTime(log, step.at, step.deltaMs);
      case "find the max timestamp":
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
      case "start a leader epoch":
        return log.beginLeaderEpoch(step.announce);
      case "configure":
        return log.configure(step.change);
      case "recreate":
        return log.recreate();
    }
  }

  private performOnNode(step: NodeStep): void | Promise<void> {
    switch (step.do) {
      case "end the iteration":
        return this.endIteration();
      case "pass time":
        return this.passTime(step.ms);
      case "clean":
        return this.clean(step);
      case "end cleaning":
        return this.endCleaning();
      case "checkpoint":
        return this.checkpoint(step.which);
      case "slow down the disk":
        return this.stallDisk();
      case "speed up the disk":
        return this.resumeDisk();
      case "restart":
        return this.restart();
      case "kill":
        return this.end(this.files.copy(), "killed");
      case "lose power":
        return this.end(afterPowerLoss(this.files, step.seed), "power lost");
    }
  }

  /** Advances the clock, which runs the node's periodic tasks. */
  private async passTime(ms: number): Promise<void> {
    this.endIteration();
    for (const log of this.logs) log.recordCleanable(ms);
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
      if (!this.isSlow && ms >= log.config.flushMs + FLUSH_CHECK_MS) log.recordSynced(end);
    });
  }

  private async clean({ keysMax, isSlow, commit }: NodeStep & { do: "clean" }): Promise<void> {
    this.endIteration();
    if (commit) { for (const log of this.logs) log.raiseHighWatermark(1); }
    this.keysMax = keysMax;
    this.setCleaner();
    this.cleaning.isSlow = isSlow;
    await this.passTime(BACKOFF_MS);
    this.cleaning.isSlow = false;
  }

  /** Delivers the delayed compaction result. The cleaner may immediately start on another log. */
  private endCleaning(): void {
    this.endIteration();
    for (const log of this.logs) log.recordCleanable(0);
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
    this.resumeDisk();
    await this.manager.close(1);
    if (this.isDead) return;
    for (const log of this.logs) log.onCleanShutdown();
    this.recordCompacted();
    await this.begin(this.files, "clean");
  }

  /** Discards the node and starts a new one on the files that it left. */
  private async end(files: MemoryFiles, shutdown: ShutdownKind): Promise<void> {
    this.activeManager = null;
    for (const log of this.logs) log.detach();
    this.manager.abandon();
    this.files.diskDelay = null;
    this.speedUp = null;
    this.recordCompacted();
    await this.begin(files, shutdown);
  }

  private recordCompacted(): void {
    for (const { message } of this.node.lines) if (message === "log compacted") this.count(message);
  }

  /** Starts a node on a disk and updates the models from the recovered logs. */
  private async begin(files: MemoryFiles, shutdown: ShutdownKind): Promise<void> {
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
    this.activeManager = manager;
    manager.enableRepairs({ check() {}, leaderEpochOf: () => undefined });
    manager.onFlushed((flushed, endOffset) => {
      if (this.activeManager !== manager) return;
      this.logs.find(({ log }) => log === flushed)?.recordFlushed(endOffset);
    });
    this.setCleaner();
    manager.reconfigureCleaner();
    manager.removeDeletedDirectories(0);
    const [directory] = manager.directories;
    for (const partitionDirectory of manager.partitionDirectories.current()) {
      const { topicId } = this.logs.find(({ topic }) => partitionDirectory.name === `${topic}-0`)!;
      if (manager.partitionDirectories.belongsTo(partitionDirectory, topicId)) continue;
      manager.partitionDirectories.markStray(partitionDirectory);
      this.count("stray after a crash");
    }
    const existing = this.logs.filter(({ topic }) => files.exists(`/data/${topic}-0`));
    await manager.recover(existing.map(({ topic, topicId, config }) => ({
      ...ONLY_REPLICA,
      partition: { topic, partition: 0 },
      topicId,
      config,
      directory,
    })));
    for (const log of this.logs) log.attach(log.open());
    await manager.start();
    if (this.isDead) return;
    for (const log of this.logs) log.onRestarted(shutdown);
  }

  /** Runs a step and crashes the node in the middle of it. */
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
      // Errors thrown after the crash are expected.
      if (trap.disk === null) throw error;
    }
    this.trap = null;
    this.files.failure = () => null;
    this.count(trap.disk === null ? "crashed after a step" : `crashed during: ${step.do}`);
    const hasPower = powerSeed === null && step.do !== "lose power";
    const shutdown = hasPower ? "killed" : "power lost";
    await this.end(trap.disk ?? take(this.files), shutdown);
    // Until the next fsync, a power failure could undo a truncation that the crash interrupted.
    if (hasPower && TRUNCATING_STEPS.has(step.do)) {
      for (const log of this.logs) {
        await log.sync();
      }
    }
  }

  /** Ends the run with a clean restart, after which all records must be present. */
  async finish(): Promise<void> {
    await this.run({ do: "restart" });
    this.recordCompacted();
    assert(!this.isDead);
  }
}
