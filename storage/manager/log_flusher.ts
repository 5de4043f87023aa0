/**
 * Writes appended batches to their segment files at the end of each event loop iteration. Also
 * fsyncs logs that require it before acknowledging (acks=all on one machine, `flush.messages`) or
 * are due (`flush.ms`), and notifies the waiters.
 */
import type { Clock } from "../../lib/async/clock.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { RateLimitedWarning } from "../../lib/logging/rate_limited_warning.ts";
import type { PartitionLog } from "../log/log.ts";
import type { LogSyncer } from "./log_syncer.ts";

/** Delay before a failed write is retried. */
const RETRY_MS = 100;

/** A log that was written within this time is assumed to have its last page in the page cache. */
const IDLE_MS_MIN = 1000;

/** A log with more unwritten bytes stops waiting for its last page, and the write blocks. */
const WAITING_BYTES_MAX = 1024 * 1024;

/** The same limit for all logs together. Their bytes cannot be evicted from the tail cache. */
export const TOTAL_WAITING_BYTES_MAX = 32 * 1024 * 1024;

export class LogFlusher {
  private dirty = new Set<PartitionLog>();
  private afterFlush: (() => void)[] = [];
  private isScheduled = false;
  /** Logs whose write ran out of file descriptors or space and will be retried. */
  private readonly postponed = new Set<PartitionLog>();
  private readonly postponedWarning: RateLimitedWarning;
  /** Logs whose last page is being loaded, with the number of bytes that wait for it. */
  private readonly loading = new Map<PartitionLog, number>();
  private waitingBytes = 0;

  /**
   * @param defer Runs a callback at the end of the current event loop iteration.
   * @param onFlushed Called once a log is as durable as its config requires, up to `endOffset`.
   */
  constructor(
    private readonly defer: (run: () => void) => void,
    private readonly clock: Clock,
    logger: LogOutput,
    private readonly syncer: Pick<LogSyncer, "sync">,
    private readonly onFlushed: (log: PartitionLog, endOffset: number) => void,
  ) {
    this.postponedWarning = new RateLimitedWarning(
      "failed to write log; will retry",
      logger,
      clock,
    );
  }

  /** Marks a log as having unwritten batches. */
  markDirty(log: PartitionLog): void {
    this.dirty.add(log);
    this.schedule();
  }

  /**
   * Runs `callback` once the appends of this event loop iteration are written to the page cache,
   * except those that are postponed or wait for the disk.
   */
  whenFlushed(callback: () => void): void {
    this.afterFlush.push(callback);
    this.schedule();
  }

  private schedule(): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    this.defer(() => this.flush());
  }

  /** Issues one write per dirty log, and then runs the `whenFlushed` callbacks. */
  flush(): void {
    this.isScheduled = false;
    const { afterFlush } = this;
    this.afterFlush = [];
    this.writeDirty();
    for (const callback of afterFlush) callback();
  }

  writeDirty(): void {
    const { dirty } = this;
    this.dirty = new Set();
    const nowMs = this.clock.monotonic();
    for (const log of dirty) {
      if (log.isOffline) continue;
      try {
        if (this.waitsForLastPage(log, nowMs)) continue;
        log.flush();
      } catch (error) {
        if (!log.isOffline) this.postpone(log, error);
        continue;
      }
      const { mustSync } = log;
      if (mustSync || log.isSyncRequested) this.syncer.sync(log);
      if (!mustSync) this.onFlushed(log, log.logEndOffset);
    }
  }

  /** Whether the log was not written recently. Its next write may then have to open files. */
  isIdle(log: PartitionLog, nowMs = this.clock.monotonic()): boolean {
    return nowMs - log.lastPageCachedMs >= IDLE_MS_MIN;
  }

  /** Starts loading the last page of a log that was idle, if the write would have to read it. */
  private waitsForLastPage(log: PartitionLog, nowMs: number): boolean {
    if (!this.loading.has(log)) {
      const isIdle = this.isIdle(log, nowMs);
      log.lastPageCachedMs = nowMs;
      const load = isIdle ? log.loadLastPage() : null;
      if (load === null) return false;
      const resume = () => {
        log.lastPageCachedMs = this.clock.monotonic();
        if (this.stopWaiting(log) && log.isInUse) this.markDirty(log);
      };
      load.then(resume, resume); // The write repeats a failed read, and reports the error.
    }
    this.stopWaiting(log);
    const bytes = log.unwrittenBytes;
    const bytesMax = Math.min(WAITING_BYTES_MAX, TOTAL_WAITING_BYTES_MAX - this.waitingBytes);
    const waits = bytes > 0 && bytes <= bytesMax;
    if (waits) {
      this.loading.set(log, bytes);
      this.waitingBytes += bytes;
    }
    return waits;
  }

  /** Returns whether the log was waiting. */
  private stopWaiting(log: PartitionLog): boolean {
    this.waitingBytes -= this.loading.get(log) ?? 0;
    return this.loading.delete(log);
  }

  /**
   * Retries a write that ran out of file descriptors or space. `onFlushed` is not called until it succeeds.
   */
  private postpone(log: PartitionLog, error: unknown): void {
    this.postponedWarning.log({ log: log.name, error: String(error) });
    if (this.postponed.size === 0) {
      this.clock.schedule(RETRY_MS, () => {
        for (const each of this.postponed) this.markDirty(each);
        this.postponed.clear();
      });
    }
    this.postponed.add(log);
  }

  /** Reports an fsync, and continues with the records that were appended during it. */
  onSynced(log: PartitionLog, endOffset: number): void {
    this.onFlushed(log, endOffset);
    if (!log.isInUse) return;
    const { mustSync } = log;
    if (mustSync || log.isSyncRequested) this.syncer.sync(log);
    // Appends that waited for this fsync may no longer need one.
    if (!mustSync && endOffset < log.logEndOffset) this.markDirty(log);
  }

  /** Fsyncs the log if `flush.ms` has elapsed. */
  syncIfDue(log: PartitionLog): void {
    if (log.isSyncDue && !log.isOffline) this.syncer.sync(log);
  }

  /** Drops the pending writes of a log that was deleted or went offline. */
  remove(log: PartitionLog): void {
    this.dirty.delete(log);
    this.postponed.delete(log);
    this.stopWaiting(log);
  }

  /** Drops all pending writes and callbacks. */
  abandon(): void {
    this.dirty.clear();
    this.postponed.clear();
    this.loading.clear();
    this.waitingBytes = 0;
    this.afterFlush = [];
  }
}
