/**
 * Detects I/O that hangs off the event loop, which heartbeats do not reveal, and reports afterward if
 * I/O has blocked the event loop. It times single system calls,
 * not queues, so a disk that is slow but completes its calls is not stalled.
 */
import { ChurnSet } from "../../lib/collections/churn_map.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";

/** A call is reported once it has taken this share of the timeout. */
const REPORT_SHARE = 1 / 3;

/** After this long, work that does not need the disk stops waiting for a call. */
const SLOW_MS = 1000;

/**
 * How long a call that blocked the event loop stays reported. It outlasts the delays that the call
 * caused.
 */
export const BLOCKED_REPORT_MS = 120_000;

/** `RunningTime` is too coarse for shorter calls. */
const BLOCKED_MS_MIN = 2000;

const STALLED = "disk I/O is stalled; check the disk";
const RESUMED = "disk I/O has resumed";

/** Measures time on another thread. */
export interface RunningTime {
  /** Advances while the event loop is blocked, but not while the process is paused. It is cheap and coarse. */
  elapsedMs(): number;
  /** How long the event loop has waited for a CPU in total. */
  cpuWaitMs(): number;
  stop(): void;
}

interface PendingCall {
  readonly operation: string;
  readonly path: string;
  readonly startMs: number;
}

export class IoWatchdog {
  /** Oldest first. */
  private readonly pending = new ChurnSet<PendingCall>();
  /** The sum of the check intervals. Unlike a clock, it does not count a pause of the process. */
  private nowMs = 0;
  private lastStalledMs = -Infinity;
  /** Whether a call has been pending for long enough to be reported. */
  isStalled = false;
  /** Set from the timeout until the disk has been responsive for a while. */
  isTimedOut = false;
  /** The slowest synchronous call since the last check. */
  private slowest: { operation: string; path: string; ms: number } | null = null;
  private cpuWaitMs: number;
  private lastBlockedMs = -Infinity;
  /** How long a call has recently blocked the event loop, if that was long enough to be reported. */
  blockedMs: number | null = null;

  /** @param running If null, synchronous calls are not timed. */
  constructor(
    private readonly directory: string,
    private readonly logger: LogOutput,
    private readonly running: RunningTime | null,
  ) {
    this.cpuWaitMs = running?.cpuWaitMs() ?? 0;
  }

  private get oldest(): PendingCall | undefined {
    return this.pending.findKey();
  }

  /** How long the oldest pending call has taken. */
  get pendingMs(): number {
    return this.nowMs - (this.oldest?.startMs ?? this.nowMs);
  }

  get isSlow(): boolean {
    return this.isStalled || this.pendingMs >= SLOW_MS;
  }

  watch<T>(operation: string, path: string, result: Promise<T>): Promise<T> {
    const call = { operation, path, startMs: this.nowMs };
    const end = (): void => void this.pending.delete(call);
    this.pending.add(call);
    result.then(end, end);
    return result;
  }

  /** Runs a synchronous call. */
  time<T>(operation: string, path: string, call: () => T): T {
    if (this.running === null) return call();
    const startMs = this.running.elapsedMs();
    try {
      return call();
    } finally {
      const ms = this.running.elapsedMs() - startMs;
      if (ms > (this.slowest?.ms ?? 0)) this.slowest = { operation, path, ms };
    }
  }

  /**
   * Reports a call that has blocked the event loop. The node keeps its partitions, because that
   * stall is over.
   */
  private checkBlocked(reportMs: number): void {
    const { directory, slowest, cpuWaitMs } = this;
    this.slowest = null;
    this.cpuWaitMs = this.running?.cpuWaitMs() ?? 0;
    if (this.nowMs - this.lastBlockedMs >= BLOCKED_REPORT_MS) this.blockedMs = null;
    if (slowest === null || slowest.ms - (this.cpuWaitMs - cpuWaitMs) < reportMs) return;
    const { operation, path, ms: blockedMs } = slowest;
    this.logger.warn(STALLED, { directory, operation, path, blockedMs });
    if (!this.isStalled) this.logger.info(RESUMED, { directory });
    this.blockedMs = blockedMs;
    this.lastBlockedMs = this.nowMs;
  }

  check(intervalMs: number, timeoutMs: number): void {
    this.nowMs += intervalMs;
    const { directory, logger, pendingMs, oldest } = this;
    // A call may have started just before the first check that counts it.
    const certainMs = pendingMs - intervalMs;
    const reportMs = timeoutMs * REPORT_SHARE;
    this.checkBlocked(Math.max(reportMs, BLOCKED_MS_MIN));
    const isStalled = certainMs >= reportMs;
    if (isStalled && !this.isStalled) {
      const { operation, path } = oldest!;
      logger.warn(STALLED, { directory, operation, path, pendingMs });
    } else if (this.isStalled && !isStalled) logger.info(RESUMED, { directory });
    this.isStalled = isStalled;
    if (isStalled) this.lastStalledMs = this.nowMs;
    if (certainMs >= timeoutMs) this.isTimedOut = true;
    else if (this.nowMs - this.lastStalledMs > reportMs + intervalMs) this.isTimedOut = false;
  }
}
