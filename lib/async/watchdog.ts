/** Kills a process or thread that stops responding. It counts intervals instead of time, to ignore a suspended machine. */
import { type Clock, every, type Timer } from "./clock.ts";

/** A process that is loading or waiting for a CPU gets at most this many times `missedMax`. */
const EXTENSION_FACTOR_MAX = 10;

export interface WatchdogOptions {
  readonly intervalMs: number;
  readonly missedMax: number;
  /** One probe is in flight at a time. */
  readonly probe: () => Promise<unknown>;
  /** Runs at every interval, which is not counted if this returns false. */
  readonly precheck?: () => boolean;
  readonly isLoading?: () => boolean;
  /** The total time that the process has waited for a CPU, which is not counted. Null if unknown. */
  readonly cpuWaitMs?: () => number | null;
  readonly kill: () => void;
}

export class Watchdog {
  /** The number of checks since the last response. */
  missed = 0;
  readonly timer: Timer;
  /** As of the first check at which the response was overdue. */
  private initialWaitMs: number | null = null;
  private cause: string | null = null;

  constructor(clock: Clock, private readonly options: WatchdogOptions) {
    this.timer = every(clock, options.intervalMs, () => this.check());
  }

  check(): void {
    const { intervalMs, missedMax, probe, precheck } = this.options;
    if (precheck?.() === false) return;
    const isAtBound = this.missed >= missedMax * EXTENSION_FACTOR_MAX;
    if (isAtBound || (this.missed > 0 && this.missed - this.excusedChecks() >= missedMax)) {
      const checks = isAtBound ? this.missed : missedMax;
      return this.kill(`it did not respond for ${checks * intervalMs / 1000} s`);
    }
    // A failed probe counts as no response.
    if (this.missed++ === 0) probe().then(() => this.missed = 0, () => {});
  }

  private excusedChecks(): number {
    const { intervalMs, isLoading, cpuWaitMs } = this.options;
    const waitMs = cpuWaitMs?.() ?? null;
    if (this.missed === 1) this.initialWaitMs = waitMs;
    if (isLoading?.()) return Infinity;
    if (waitMs === null || this.initialWaitMs === null) return 0;
    return Math.floor((waitMs - this.initialWaitMs) / intervalMs);
  }

  kill(cause: string): void {
    this.cause ??= cause;
    this.options.kill();
  }

  /** Resolves with the first cause once the process has exited. `served` settles when its channel closes. */
  async untilExit(served: Promise<void>, exited: Promise<string>): Promise<string> {
    // A process that closed the channel is exiting with its own status. The probes still bound the wait.
    await served.catch((error) => this.kill(`its channel failed: ${error.message}`));
    const exit = await exited;
    this.timer.cancel();
    return this.cause ?? exit;
  }
}
