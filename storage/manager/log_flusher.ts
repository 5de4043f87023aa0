/**
 * Brings to the files, at the end of each turn of the event loop, what the turn appended, and to the
 * device what has to be there before it is acknowledged (`flush.messages`) or has waited long enough
 * (`flush.ms`). Whoever waits for it is told.
 */
import type { Clock } from "../../lib/async/clock.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { RareWarning } from "../../lib/logging/rate_limited_warning.ts";
import type { PartitionLog } from "../log/log.ts";

/** After how long a log is tried again that could not be written, in milliseconds. */
const RETRY_MS = 100;

export class LogFlusher {
  private dirty = new Set<PartitionLog>();
  private afterFlush: (() => void)[] = [];
  private isScheduled = false;
  /** Logs that are on their way to the device, and whether they have to go there again. */
  private readonly syncing = new Map<PartitionLog, { again: boolean }>();
  /** Logs that could not be written for lack of descriptors, and are tried again. */
  private readonly postponed = new Set<PartitionLog>();
  private readonly postponedWarning: RareWarning;

  /**
   * @param defer Runs something at the end of the present turn of the event loop.
   * @param onFlushed Called for each log once what was appended up to an offset is as safe as it has
   * to be.
   */
  constructor(
    private readonly defer: (run: () => void) => void,
    private readonly clock: Clock,
    private readonly logger: LogOutput,
    private readonly onFlushed: (log: PartitionLog, endOffset: number) => void,
  ) {
    this.postponedWarning = new RareWarning("log cannot be written at the moment", logger, clock);
  }

  /** The log has bytes that are not on file. */
  markDirty(log: PartitionLog): void {
    this.dirty.add(log);
    this.schedule();
  }

  /** Runs `then` once everything that was appended in this turn is on file. */
  whenFlushed(then: () => void): void {
    this.afterFlush.push(then);
    this.schedule();
  }

  private schedule(): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    this.defer(() => this.flush());
  }

  /** One write per log for all that this turn appended; then whoever waits for it. */
  flush(): void {
    this.isScheduled = false;
    const { dirty, afterFlush } = this;
    this.dirty = new Set();
    this.afterFlush = [];
    for (const log of dirty) {
      if (log.isOffline) continue;
      try {
        log.flush();
      } catch (error) {
        if (!log.isOffline) this.postpone(log, error);
        continue;
      }
      if (log.mustSync) this.sync(log);
      else this.onFlushed(log, log.logEndOffset);
    }
    for (const then of afterFlush) then();
  }

  /** Descriptors are short: nobody is told that the log is flushed before it is. */
  private postpone(log: PartitionLog, error: unknown): void {
    this.postponedWarning.tell({ log: log.name, error: String(error) });
    if (this.postponed.size === 0) {
      this.clock.schedule(RETRY_MS, () => {
        for (const each of this.postponed) this.markDirty(each);
        this.postponed.clear();
      });
    }
    this.postponed.add(log);
  }

  /** Forces a log to the device, off the event loop; what comes meanwhile shares the next time. */
  private sync(log: PartitionLog): void {
    const underWay = this.syncing.get(log);
    if (underWay !== undefined) {
      underWay.again = true;
      return;
    }
    const state = { again: false };
    this.syncing.set(log, state);
    log.sync().then(
      (endOffset) => this.onFlushed(log, endOffset),
      (error) => {
        // A log that is offline has said why, and says so to everyone who asks.
        if (log.isOffline) return;
        this.logger.error("log sync failed", { log: log.name, error: String(error) });
      },
    ).finally(() => {
      this.syncing.delete(log);
      if (state.again && !log.isOffline) this.sync(log);
    });
  }

  /** Forces to the device what has waited for it long enough (`flush.ms`). */
  syncIfDue(log: PartitionLog): void {
    if (log.isSyncDue && !log.isOffline) this.sync(log);
  }

  /** The log is gone: nothing of it is written any more. */
  forget(log: PartitionLog): void {
    this.dirty.delete(log);
    this.postponed.delete(log);
  }

  /** Lets go of what waits, without writing. */
  abandon(): void {
    this.dirty.clear();
    this.postponed.clear();
    this.afterFlush = [];
  }
}
