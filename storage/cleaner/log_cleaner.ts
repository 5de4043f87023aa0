/**
 * Compacts a node's logs, the dirtiest first, one after the other (`LogCleaner` in Kafka): chooses on
 * the event loop, has the work done by a `CleaningRunner`, and puts what comes back in its place.
 *
 * How far a log is compacted stands in its directory's `cleaner-offset-checkpoint`. A log whose
 * records are damaged is left alone until the node is started anew, or the partition is.
 */
import type { Clock, Timer } from "../../lib/async/clock.ts";
import { isDiskFailure, isOutOfDescriptors } from "../../lib/fs/files.ts";
import { JobAbortedError } from "../../lib/async/jobs.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { Pacer, Steps } from "../../lib/async/pacer.ts";
import type { DirectoryCheckpoints } from "../manager/directory_checkpoints.ts";
import type { BatchCipher } from "../encryption/batch_cipher.ts";
import { type EncryptionKeys, NO_KEYS } from "../encryption/encryption_keys.ts";
import type { PartitionLog } from "../log/log.ts";
import type { LogDirectory } from "../manager/log_directory.ts";
import type { Segment } from "../segment/segment.ts";
import { isIncomplete } from "../producer/producer_entry.ts";
import { type CleanableRange, cleanableRange, needsCleaning } from "./cleanable.ts";
import type { CleanerSettings } from "./cleaner_settings.ts";
import {
  type Cleaning,
  type CleaningJob,
  type CleaningResult,
  type CleaningRunner,
} from "./cleaning.ts";

/** Who does the work of a cleaner, and how. */
export interface CleanerOptions {
  readonly runner: CleaningRunner;
  /** Read anew for each log. */
  readonly settings: () => CleanerSettings;
  /** That of the logs unless given. */
  readonly logger?: LogOutput;
}

/** What a cleaner knows of the logs. */
export interface CleanerContext {
  readonly clock: Clock;
  readonly logger: LogOutput;
  readonly pacer: Pacer;
  readonly logs: () => Iterable<PartitionLog>;
  /** Undefined if the log must not be compacted, because it is deleted or being moved. */
  readonly directoryOf: (log: PartitionLog) => LogDirectory | undefined;
  readonly checkpointsOf: (directory: LogDirectory) => DirectoryCheckpoints;
  /** Deletes what a log's retention no longer keeps. */
  readonly enforceRetention: (log: PartitionLog) => void;
  readonly onDiskFailure: (directory: LogDirectory, error: Error) => void;
  readonly cipher?: BatchCipher;
}

/** A log that is to be compacted. */
interface Target {
  readonly log: PartitionLog;
  readonly directory: LogDirectory;
  readonly range: CleanableRange;
}

interface UnderWay extends Target {
  /** The segments that were given away and have not been replaced, by base offset. */
  readonly segments: Map<number, Segment>;
  /** Null as long as the log is on its way to the device. */
  cleaning: Cleaning | null;
  /** The log is gone, or not to be compacted any more: what comes is not taken over. */
  isUnwanted: boolean;
}

export class LogCleaner {
  private underWay: UnderWay | null = null;
  /** Fulfils once the pass that is under way has ended. */
  private pass: Promise<void> = Promise.resolve();
  private timer: Timer | null = null;
  private stopped = false;
  private settings: CleanerSettings;
  /** Logs that could not be compacted, each with the keys for encrypted topics that there were. */
  private readonly uncleanable = new WeakMap<PartitionLog, EncryptionKeys | undefined>();

  constructor(private readonly options: CleanerOptions, private readonly context: CleanerContext) {
    this.settings = options.settings();
  }

  /** Looks for logs to compact from now on. */
  start(): void {
    this.wait();
  }

  private wait(): void {
    if (this.stopped) return;
    this.timer = this.context.clock.schedule(this.settings.backoffMs, () => this.begin());
  }

  private begin(): void {
    this.timer = null;
    this.pass = this.cleanAll();
  }

  /** New settings hold at once: what is under way begins anew with them. */
  reconfigure(): void {
    const settings = this.options.settings();
    if (JSON.stringify(settings) === JSON.stringify(this.settings)) return;
    this.settings = settings;
    this.underWay?.cleaning?.abort();
    if (this.timer === null) return;
    this.timer.cancel();
    this.wait();
  }

  /** The log is deleted or goes to another place: nothing of it is touched any more. */
  forget(log: PartitionLog): void {
    if (this.underWay?.log === log) this.giveUp();
  }

  private giveUp(): void {
    if (this.underWay === null) return;
    this.underWay.isUnwanted = true;
    this.underWay.cleaning?.abort();
  }

  /** Ends what is under way, and begins nothing any more. */
  async stop(): Promise<void> {
    this.stopped = true;
    this.timer?.cancel();
    this.underWay?.cleaning?.abort();
    await this.pass;
    this.options.runner.close();
  }

  /** Lets go of everything at once, as a crash would. */
  abandon(): void {
    this.stopped = true;
    this.timer?.cancel();
    this.giveUp();
    this.options.runner.close();
  }

  /** Compacts one log after the other until none is dirty enough. */
  private async cleanAll(): Promise<void> {
    const { pacer } = this.context;
    for (let cleaned = true; cleaned && !this.stopped;) {
      const choice = pacer.run(this.chooseDirtiest());
      const log = choice instanceof Promise ? await choice : choice;
      // The log may have changed while the others were inspected.
      const target = log === null || this.stopped ? null : this.targetOf(log);
      cleaned = target !== null && await this.clean(target);
      const deletion = pacer.run(this.deleteOld());
      if (deletion instanceof Promise) await deletion;
    }
    this.wait();
  }

  private *chooseDirtiest(): Steps<PartitionLog | null> {
    let dirtiest: Target | null = null;
    for (const log of this.context.logs()) {
      if (this.stopped) return null;
      const target = this.targetOf(log);
      if (target !== null && target.range.dirtyRatio > (dirtiest?.range.dirtyRatio ?? -1)) {
        dirtiest = target;
      }
      yield;
    }
    return dirtiest?.log ?? null;
  }

  /** What is to be compacted of a log, or null. */
  private targetOf(log: PartitionLog): Target | null {
    const { clock, logger, directoryOf } = this.context;
    if (!log.config.compact || log.isOffline || this.isUncleanable(log)) return null;
    const directory = directoryOf(log);
    if (directory === undefined || directory.isOffline) return null;
    try {
      const range = cleanableRange(log, directory.cleanedOffset(log), clock.now());
      const { checkpointProblem, firstDirtyOffset } = range;
      if (checkpointProblem !== null) {
        // Retention moves the start of a log past what is compacted; that is no problem.
        const level = log.config.delete ? "debug" : "warn";
        logger[level](`the log is compacted from its start: ${checkpointProblem}`, {
          log: log.name,
        });
        directory.noteCleaned(log, firstDirtyOffset);
        void this.context.checkpointsOf(directory).write("cleanedOffsets");
      }
      return needsCleaning(range, log.config) ? { log, directory, range } : null;
    } catch (error) {
      this.noteFailure(log, directory, error);
      return null;
    }
  }

  /** Whether the log is left alone until a restart, or new keys, since it could not be compacted. */
  isUncleanable(log: PartitionLog): boolean {
    const { uncleanable, context: { cipher } } = this;
    return uncleanable.has(log) && uncleanable.get(log) === cipher?.keysInUse;
  }

  /** A disk that fails is no longer used; a log that cannot be read is left alone. */
  private noteFailure(log: PartitionLog, directory: LogDirectory, error: unknown): void {
    const { logger, onDiskFailure, cipher } = this.context;
    if (isDiskFailure(error)) return onDiskFailure(directory, error as Error);
    const mayHeal = isOutOfDescriptors(error);
    if (!mayHeal) this.uncleanable.set(log, cipher?.keysInUse);
    const until = mayHeal ? "the next look" : "a restart";
    logger.error(`log cannot be compacted; it is left alone until ${until}`, {
      log: log.name,
      directory: log.directory,
      error: error instanceof Error ? error.message : String(error),
    });
  }

  /** Compacts a log. Returns whether that got anywhere. */
  private async clean(target: Target): Promise<boolean> {
    const { log, directory, range } = target;
    this.settings = this.options.settings();
    const segments = new Map(log.segments.closed.map((segment) => [segment.baseOffset, segment]));
    const underWay: UnderWay = { ...target, segments, cleaning: null, isUnwanted: false };
    this.underWay = underWay;
    const onCleaned = (replaced: readonly number[]) => this.takeOver(replaced);
    try {
      const job = this.jobOf(target);
      // What takes the place of something must not be lost with the power when that is gone.
      await log.sync();
      // Recovery takes a gap above the checkpointed recovery point for lost records.
      await this.context.checkpointsOf(directory).writeRecoveryPoint(log);
      if (underWay.isUnwanted || this.stopped) return false;
      underWay.cleaning = this.options.runner.run({ ...job, settings: this.settings }, onCleaned);
      const result = await underWay.cleaning.done;
      if (underWay.isUnwanted || log.isOffline) return false;
      directory.noteCleaned(log, result.endOffset);
      void this.context.checkpointsOf(directory).write("cleanedOffsets");
      this.announce(target, result);
      return result.endOffset > range.firstDirtyOffset;
    } catch (error) {
      if (error instanceof JobAbortedError) return this.underWay?.isUnwanted !== true;
      if (!this.isOvertaken(log)) this.noteFailure(log, directory, error);
      return false;
    } finally {
      this.underWay = null;
    }
  }

  private jobOf({ log, range }: Target): CleaningJob {
    const { config, activeSegmentOffset } = log;
    const closedSegments = log.segments.closed;
    const { firstDirtyOffset, firstUncleanableOffset } = range;
    const isSource = ({ baseOffset }: Segment) => baseOffset < firstUncleanableOffset;
    const later = closedSegments.filter((segment) => !isSource(segment));
    const firstDirty = closedSegments.findLast(({ baseOffset }) => baseOffset <= firstDirtyOffset);
    return {
      directory: log.directory,
      segments: closedSegments.filter(isSource)
        .map(({ baseOffset, size }) => ({ baseOffset, size })),
      laterBaseOffsets: [...later.map(({ baseOffset }) => baseOffset), activeSegmentOffset],
      logStartOffset: log.logStartOffset,
      firstDirtyOffset,
      firstDirtyPosition: firstDirty?.indexes.lookup(firstDirtyOffset).position ?? 0,
      firstUncleanableOffset,
      producers: [...log.producerState.entries].map(([producerId, entry]) => ({
        producerId,
        producerEpoch: entry.epoch,
        lastOffsets: entry.batches.map(({ lastOffset }) => lastOffset),
        isIncomplete: isIncomplete(entry),
      })),
      nowMs: this.context.clock.now(),
      deleteRetentionMs: config.deleteRetentionMs,
      segmentBytes: config.segmentBytes,
      segmentIndexBytes: config.segmentIndexBytes,
      indexIntervalBytes: config.indexIntervalBytes,
      compressionLevels: config.compressionLevels,
      encrypted: config.encrypted,
      keys: config.encrypted || closedSegments.some(({ isSealed }) => isSealed)
        ? this.context.cipher?.keysInUse ?? NO_KEYS
        : null,
      settings: this.settings,
    };
  }

  /** Puts what was written in the place of the segments with these base offsets. */
  private takeOver(replaced: readonly number[]): void {
    const { underWay } = this;
    if (underWay === null || underWay.isUnwanted) return;
    const { log, segments } = underWay;
    try {
      if (log.replaceSegments(replaced.map((baseOffset) => segments.get(baseOffset)!))) {
        for (const baseOffset of replaced) segments.delete(baseOffset);
      } else this.giveUp(); // Deleted meanwhile, perhaps; the rest comes with the next pass.
    } catch {
      this.giveUp(); // The log is offline now, and has said why.
    }
  }

  /** Whether what is under way could only fail: what it reads is not there any more. */
  private isOvertaken(log: PartitionLog): boolean {
    if (this.underWay === null || log.isOffline) return log.isOffline;
    const present = new Set(log.segments.closed);
    const isMissing = (segment: Segment) => !present.has(segment);
    return this.underWay.isUnwanted || [...this.underWay.segments.values()].some(isMissing);
  }

  private announce({ log, range }: Target, result: CleaningResult): void {
    const { logger } = this.context;
    logger.info("log compacted", {
      log: log.name,
      from: range.firstDirtyOffset,
      to: result.endOffset,
      bytesBefore: result.bytesRead,
      bytesAfter: result.bytesWritten,
      recordsBefore: result.recordsRead,
      recordsAfter: result.recordsWritten,
      mapUtilization: Number(result.mapUtilization.toFixed(3)),
      ms: Math.round(result.elapsedMs),
    });
    if (result.recordsWithoutKey === 0) return;
    logger.warn("records without a key were dropped from a compacted log", {
      log: log.name,
      records: result.recordsWithoutKey,
    });
  }

  /** Retention of compacted logs, which must not come in the way of their compaction. */
  private *deleteOld(): Steps<void> {
    for (const log of this.context.logs()) {
      if (this.stopped) return;
      if (log.config.compact && !this.isUncleanable(log)) this.context.enforceRetention(log);
      yield;
    }
  }
}
