/**
 * Detects I/O that hangs off the event loop, which heartbeats do not reveal. It times single system
 * calls, not queues, so a disk that is slow but completes its calls is not stalled.
 */
import type { LogOutput } from "../../lib/logging/log_output.ts";

/** A call is reported once it has taken this share of the timeout. */
const REPORT_SHARE = 1 / 3;

/** After this long, work that does not need the disk stops waiting for a call. */
const SLOW_MS = 1000;

interface PendingCall {
  readonly operation: string;
  readonly path: string;
  readonly startMs: number;
}

export class IoWatchdog {
  /** Oldest first. */
  private readonly pending = new Set<PendingCall>();
  /** The sum of the check intervals. Unlike a clock, it does not count a pause of the process. */
  private nowMs = 0;
  private lastStalledMs = -Infinity;
  /** Whether a call has been pending for long enough to be reported. */
  isStalled = false;
  /** Set from the timeout until the disk has been responsive for a while. */
  isTimedOut = false;

  constructor(private readonly directory: string, private readonly logger: LogOutput) {}

  private get oldest(): PendingCall | undefined {
    return this.pending.values().next().value;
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

  check(intervalMs: number, timeoutMs: number): void {
    this.nowMs += intervalMs;
    const { directory, logger, pendingMs, oldest } = this;
    // A call may have started just before the first check that counts it.
    const certainMs = pendingMs - intervalMs;
    const reportMs = timeoutMs * REPORT_SHARE;
    const isStalled = certainMs >= reportMs;
    if (isStalled && !this.isStalled) {
      const { operation, path } = oldest!;
      logger.warn("disk I/O is stalled; check the disk", { directory, operation, path, pendingMs });
    } else if (this.isStalled && !isStalled) logger.info("disk I/O has resumed", { directory });
    this.isStalled = isStalled;
    if (isStalled) this.lastStalledMs = this.nowMs;
    if (certainMs >= timeoutMs) this.isTimedOut = true;
    else if (this.nowMs - this.lastStalledMs > reportMs + intervalMs) this.isTimedOut = false;
  }
}
