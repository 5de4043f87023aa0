/**
 * Deletes what the logs of a node no longer keep, bit by bit: a log may have thousands of old segments,
 * and a node thousands of logs, while clients wait for the event loop.
 */
import type { Clock } from "../../lib/async/clock.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { STEP_MS_MAX } from "../../lib/async/pacer.ts";
import type { PartitionLog } from "../log/log.ts";
import type { Expired, RetentionReason } from "../log/retention.ts";

/** How many logs are looked at in one turn of the event loop. */
const LOGS_PER_TURN = 100;

export class RetentionWork {
  /** Logs of which more is to be deleted than one turn allows, and how many segments have gone. */
  private readonly underWay = new Map<PartitionLog, Map<RetentionReason, number>>();
  private isPassing = false;
  private isResumeScheduled = false;

  constructor(private readonly clock: Clock, private readonly logger: LogOutput) {}

  /** Looks at these logs, one after the other; does nothing while it still looks at others. */
  enforce(logs: Iterable<PartitionLog>): void {
    if (this.isPassing) return;
    this.isPassing = true;
    this.pass(logs[Symbol.iterator]());
  }

  private pass(logs: Iterator<PartitionLog>): void {
    const untilMs = this.clock.monotonic() + STEP_MS_MAX;
    for (let i = 0; i < LOGS_PER_TURN && this.clock.monotonic() < untilMs; i++) {
      const next = logs.next();
      if (next.done) {
        this.isPassing = false;
        return;
      }
      this.enforceOn(next.value);
    }
    this.clock.schedule(0, () => this.pass(logs));
  }

  /** Deletes what a log no longer keeps. One whose disk fails has said so itself. */
  enforceOn(log: PartitionLog): void {
    if (!this.underWay.has(log)) this.step(log, new Map());
  }

  /** One timer serves all logs, so that their deletions do not add up in one event loop iteration. */
  private resumeSoon(): void {
    if (this.isResumeScheduled) return;
    this.isResumeScheduled = true;
    this.clock.schedule(0, () => {
      this.isResumeScheduled = false;
      const untilMs = this.clock.monotonic() + STEP_MS_MAX;
      for (const [log, gone] of this.underWay.entries().take(LOGS_PER_TURN)) {
        this.step(log, gone);
        if (this.clock.monotonic() >= untilMs) break;
      }
      if (this.underWay.size > 0) this.resumeSoon();
    });
  }

  private step(log: PartitionLog, gone: Map<RetentionReason, number>): void {
    const expired = this.deleteSome(log);
    for (const { reason, count } of expired) gone.set(reason, (gone.get(reason) ?? 0) + count);
    if (expired.length > 0) {
      this.underWay.set(log, gone);
      return this.resumeSoon();
    }
    this.underWay.delete(log);
    for (const [because, segments] of gone) {
      const { logStartOffset } = log;
      this.logger.info("old segments deleted", {
        log: log.name,
        segments,
        because,
        logStartOffset,
      });
    }
  }

  private deleteSome(log: PartitionLog): readonly Expired[] {
    if (!log.isInUse) return [];
    try {
      return log.enforceRetention();
    } catch (error) {
      if (log.isInUse) {
        this.logger.error("retention failed", { log: log.name, error: String(error) });
      }
      return [];
    }
  }
}
