/** Kills a process or thread that stops responding. It counts intervals instead of time, to ignore a suspended machine. */
import { type Clock, every, type Timer } from "./clock.ts";

export interface WatchdogOptions {
  readonly intervalMs: number;
  readonly missedMax: number;
  /** One probe is in flight at a time. */
  readonly probe: () => Promise<unknown>;
  /** Runs at every interval, which is not counted if this returns false. */
  readonly precheck?: () => boolean;
  readonly kill: () => void;
}

export class Watchdog {
  /** The number of checks since the last response. */
  missed = 0;
  readonly timer: Timer;
  private cause: string | null = null;

  constructor(clock: Clock, private readonly options: WatchdogOptions) {
    this.timer = every(clock, options.intervalMs, () => this.check());
  }

  check(): void {
    const { intervalMs, missedMax, probe, precheck } = this.options;
    if (precheck?.() === false) return;
    if (this.missed === missedMax) {
      return this.kill(`it did not respond for ${missedMax * intervalMs / 1000} s`);
    }
    // A failed probe counts as no response.
    if (this.missed++ === 0) probe().then(() => this.missed = 0, () => {});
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
