/**
 * Verifies the metadata files while the node runs, and repairs them from memory (ADR 38). The
 * listeners hold the result of all delivered records and the log retains the later batches, so a
 * repair needs no other node and the leader stays in office.
 */
import type { Clock, Timer } from "../../lib/async/clock.ts";
import type { Scheduler } from "../../lib/async/scheduler.ts";
import { runToCompletion, type Steps } from "../../lib/async/steps.ts";
import type { FileSystem } from "../../lib/fs/files.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { pruneQuarantine, quarantine, quarantineSegments } from "../log/quarantine.ts";
import type { ReplicatedLog } from "../log/replicated_log.ts";
import { snapshotPath } from "../log/snapshot.ts";
import { SnapshotWriter } from "../log/snapshot_writer.ts";
import { scrubFiles } from "./scrub_files.ts";

/** The minimum time between periodic scrubs, in milliseconds. */
export const SCRUB_INTERVAL_MS = 10_000;
/** A large log is scrubbed less often, so that the average rate stays below 1 MB per second. */
const BYTES_PER_MS = 1000;
/** The minimum time between scrubs on suspicion, and between attempts to repair, in milliseconds. */
const RETRY_MS = 1000;
/** One in this many scrubs reads from the disk instead of the page cache. */
const UNCACHED_PERIOD = 6;

/** What a node contributes to the repair of its metadata files. */
export interface RepairSource {
  /**
   * Returns the values of a snapshot of all delivered records, or null if that is not possible now.
   * Later deliveries must not affect the result.
   */
  snapshotValues(): Iterable<Uint8Array> | null;
  /** Repairs files outside the metadata log, and returns their paths. */
  repairOtherFiles?(signal: AbortSignal): Promise<readonly string[]>;
  readonly scheduler?: Scheduler;
}

export interface ScrubberOptions {
  readonly log: ReplicatedLog;
  readonly source: RepairSource;
  /** Repairs `quorum-state`, and returns its path if it was damaged. */
  readonly repairElection: () => Promise<string | null>;
  /** Runs work while Raft neither writes nor fsyncs. */
  readonly exclusively: (work: () => Promise<void>) => Promise<void>;
  readonly files: FileSystem;
  readonly directory: string;
  readonly clock: Clock;
  readonly logger: LogOutput;
}

export class MetadataScrubber {
  /** When all files were last verified, as Unix time in milliseconds. */
  lastScrubMs: number | null = null;
  private timer: Timer | null = null;
  private running: Promise<void> | null = null;
  /** On the monotonic clock. */
  private lastRunMs = -Infinity;
  /** The size of the files at the last scrub. */
  private sizeBytes = 0;
  private scrubs = 0;
  private isFailing = false;
  private isClosing = false;
  private readonly abandoned = new AbortController();

  constructor(private readonly options: ScrubberOptions) {}

  /** The log itself was verified when it was opened. */
  async start(): Promise<void> {
    await this.attempt(() => this.repairSmallFiles());
    this.lastScrubMs = this.options.clock.now();
    this.scheduleNext();
  }

  /** Scrubs ahead of schedule, because damage is known or suspected. */
  runSoon(): void {
    if (this.timer !== null) {
      this.schedule(this.lastRunMs + RETRY_MS - this.options.clock.monotonic());
    }
  }

  private scheduleNext(): void {
    const intervalMs = Math.max(SCRUB_INTERVAL_MS, this.sizeBytes / BYTES_PER_MS);
    this.schedule(this.options.log.raftLog.health.damage !== null ? RETRY_MS : intervalMs);
  }

  private schedule(delayMs: number): void {
    const { clock } = this.options;
    this.timer?.cancel();
    if (this.isClosing) return;
    this.timer = clock.schedule(Math.max(0, delayMs), () => {
      this.timer = null;
      this.running = this.attempt(() => this.run()).then(() => {
        this.lastRunMs = clock.monotonic();
        this.scheduleNext();
      });
    });
  }

  private get isAbandoned(): boolean {
    return this.abandoned.signal.aborted;
  }

  private async attempt(work: () => Promise<void>): Promise<void> {
    try {
      await work();
      this.isFailing = false;
    } catch (error) {
      if (this.isFailing || this.isAbandoned) return;
      this.isFailing = true;
      this.options.logger.warn("failed to verify or repair the metadata files; retrying", {
        error: String(error),
      });
    }
  }

  private async run(): Promise<void> {
    const { log: { raftLog }, files, directory, clock } = this.options;
    const { version, health } = raftLog;
    if (health.damage === null) {
      const bypassesCache = ++this.scrubs % UNCACHED_PERIOD === 0;
      const damage = await scrubFiles({ files, bypassesCache }, directory, raftLog.layout);
      if (this.isAbandoned || version !== raftLog.version || raftLog.isChanging) return;
      if (damage !== null) health.reportDamage(damage);
    }
    if (health.damage !== null) await this.rebuild();
    await this.repairSmallFiles();
    if (this.isAbandoned || health.damage !== null) return;
    this.lastScrubMs = clock.now();
    this.sizeBytes = raftLog.size;
    if (health.lostEnd === null) await pruneQuarantine(files, directory);
  }

  private async repairSmallFiles(): Promise<void> {
    const { log: { raftLog: { health, checkpoint } }, source, repairElection } = this.options;
    const record = (path: string): void => health.recordRepair(`${path} was missing or corrupt`);
    if (await checkpoint.repair()) record(checkpoint.path);
    const path = await repairElection();
    if (path !== null) record(path);
    (await source.repairOtherFiles?.(this.abandoned.signal))?.forEach(record);
  }

  /** Replaces all files with a snapshot of the delivered records and a segment with the later ones. */
  private async rebuild(): Promise<void> {
    const { log: { raftLog, delivery, history }, source, exclusively } = this.options;
    const { files, directory, clock } = this.options;
    const { version, health } = raftLog;
    const [endOffset, values] = await delivery.between((offset) =>
      [offset, source.snapshotValues()] as const
    );
    const isCurrent = (): boolean =>
      !this.isAbandoned && version === raftLog.version && !raftLog.isChanging;
    if (values === null || !isCurrent()) return;
    raftLog.keepWritable();
    // The new snapshot may replace a damaged one.
    const paths = raftLog.layout.snapshots.map((id) => snapshotPath(directory, id));
    quarantine(files, directory, paths.filter((path) => path === health.damage?.path));
    const nowMs = clock.now();
    const writer = new SnapshotWriter({
      files,
      directory,
      id: raftLog.endAt(endOffset),
      lastContainedLogTimestamp: nowMs,
      quorum: history.before(endOffset),
      nowMs,
      partialTag: "-repair",
      onFrozen() {},
    });
    try {
      const steps = this.writeValues(writer, values);
      await (source.scheduler === undefined
        ? runToCompletion(steps)
        : source.scheduler.run(steps, "background"));
      if (!isCurrent()) return;
      await writer.freeze();
    } finally {
      writer.discard();
    }
    await exclusively(async () => {
      if (!isCurrent()) return;
      await raftLog.checkpoint.sync();
      const { damage } = health;
      // After a crash, startup finds the later batches in the quarantined files.
      const removeSegments = (): void => quarantineSegments(files, directory);
      if (damage === null || !await raftLog.rewriteFrom(writer.id, removeSegments)) return;
      health.recordRepair(`${damage.path}: ${damage.reason}`);
    });
  }

  private *writeValues(writer: SnapshotWriter, values: Iterable<Uint8Array>): Steps<void> {
    for (const value of values) {
      if (this.isAbandoned) return;
      writer.append(value);
      yield;
    }
  }

  /** @param scrubsOnce Whether to scrub a last time, because memory may hold the only intact copy. */
  async close(scrubsOnce: boolean): Promise<void> {
    this.isClosing = true;
    this.timer?.cancel();
    await this.running;
    if (scrubsOnce && !this.isAbandoned) await this.attempt(() => this.run());
  }

  abandon(): void {
    this.isClosing = true;
    this.timer?.cancel();
    this.abandoned.abort();
  }
}
