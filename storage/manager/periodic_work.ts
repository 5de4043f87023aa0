/**
 * A node's periodic log tasks: checkpoints, retention, producer expiration and `flush.ms`. Offline
 * directories are never accessed.
 */
import { type Clock, every, type Timer } from "../../lib/async/clock.ts";
import { aboutEvery } from "../../lib/async/periodic.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { Scheduler } from "../../lib/async/scheduler.ts";
import type { Steps } from "../../lib/async/steps.ts";
import type { CheckpointKind } from "./directory_checkpoints.ts";
import type { PartitionLog } from "../log/log.ts";
import { RetentionWork } from "./retention_work.ts";

/** Logs visited between two yields, because yielding usually costs more than one visit. */
const LOGS_PER_STEP = 16;

/** A checkpoint that is being written is not verified, so this is no multiple of their default intervals. */
export const VERIFY_INTERVAL_MS = 7_000;

/** The intervals of the periodic tasks. */
export interface WorkIntervals {
  readonly checkpointIntervalMs: number;
  readonly startCheckpointIntervalMs: number;
  readonly highWatermarkIntervalMs: number;
  readonly producerExpiryIntervalMs: number;
  /** How often to check for logs that are due for an fsync (`flush.ms`). */
  readonly flushCheckIntervalMs: number;
  readonly retentionCheckIntervalMs: number;
  /** Delay between startup and the first retention check. */
  readonly initialTaskDelayMs: number;
}

export interface PeriodicWorkContext {
  readonly clock: Clock;
  readonly logger: LogOutput;
  readonly scheduler: Scheduler;
  readonly logs: () => Iterable<PartitionLog>;
  readonly logsAndFutures: () => Iterable<PartitionLog>;
  /** Starts writing a checkpoint in every directory that is online. */
  readonly checkpoint: (kind: CheckpointKind) => void;
  /** Starts reading back the checkpoints of every directory. */
  readonly verifyCheckpoints?: () => void;
  /** Fsyncs the log if it has waited for `flush.ms`. */
  readonly syncIfDue: (log: PartitionLog) => void;
}

export class LogMaintenance {
  private timers: Timer[] = [];
  private isStopped = false;
  private readonly retention: RetentionWork;

  constructor(
    private readonly intervals: WorkIntervals,
    private readonly context: PeriodicWorkContext,
  ) {
    this.retention = new RetentionWork(context.clock, context.logger);
  }

  start(): void {
    const { clock, logs, logsAndFutures, syncIfDue } = this.context;
    const { intervals } = this;
    this.timers = [
      this.checkpoint(intervals.checkpointIntervalMs, "recoveryPoints"),
      this.checkpoint(intervals.startCheckpointIntervalMs, "logStartOffsets"),
      this.checkpoint(intervals.highWatermarkIntervalMs, "highWatermarks"),
      every(clock, VERIFY_INTERVAL_MS, () => this.context.verifyCheckpoints?.()),
      this.scan(intervals.producerExpiryIntervalMs, logs, (log) => log.expireProducers()),
      this.scan(intervals.flushCheckIntervalMs, logsAndFutures, syncIfDue),
      clock.schedule(intervals.initialTaskDelayMs, () => {
        this.enforceRetention();
        const { retentionCheckIntervalMs } = intervals;
        this.timers.push(every(clock, retentionCheckIntervalMs, () => this.enforceRetention()));
      }),
    ];
  }

  private checkpoint(intervalMs: number, kind: CheckpointKind): Timer {
    return every(this.context.clock, intervalMs, () => this.context.checkpoint(kind));
  }

  /** Visits all logs periodically and incrementally. A scan is skipped while the last one runs. */
  private scan(
    intervalMs: number,
    logs: () => Iterable<PartitionLog>,
    visit: (log: PartitionLog) => void,
  ): Timer {
    const { clock, scheduler } = this.context;
    let isRunning = false;
    return aboutEvery(clock, intervalMs, () => {
      if (isRunning) return;
      const running = scheduler.run(this.visitAll(logs(), visit), "background");
      isRunning = running instanceof Promise;
      if (running instanceof Promise) running.finally(() => isRunning = false);
    });
  }

  private *visitAll(logs: Iterable<PartitionLog>, visit: (log: PartitionLog) => void): Steps<void> {
    let visited = 0;
    for (const log of logs) {
      visit(log);
      if (++visited % LOGS_PER_STEP !== 0) continue;
      yield;
      if (this.isStopped) return;
    }
  }

  /** Deletes expired segments. The cleaner does this for compacted logs. */
  private enforceRetention(): void {
    this.retention.enforce(this.uncompacted());
  }

  private *uncompacted(): Generator<PartitionLog> {
    for (const log of this.context.logs()) if (!log.config.compact) yield log;
  }

  /** Deletes one log's expired segments. */
  enforceRetentionOf(log: PartitionLog): void {
    this.retention.enforceOn(log);
  }

  stop(): void {
    this.isStopped = true;
    for (const timer of this.timers) timer.cancel();
  }
}
