import { portableClock } from "../../../sdk/runtime/clock.ts";
import { CHECK_INTERVAL_MS } from "../../../sdk/runtime/progress.ts";

const FAST_CHECK_MS = 50;

/**
 * Lets a test on real sockets reach the minute of the progress rule. Until it is disposed, the libraries' monotonic
 * time can skip ahead, and their progress checks are frequent. Other timers keep their real duration.
 */
export class SkippingClock implements Disposable {
  private readonly original = { ...portableClock };
  private skippedMs = 0;

  constructor() {
    const { monotonic, schedule } = this.original;
    portableClock.monotonic = () => monotonic() + this.skippedMs;
    portableClock.schedule = (delayMs, run) =>
      schedule(delayMs === CHECK_INTERVAL_MS && isProgressCheck() ? FAST_CHECK_MS : delayMs, run);
  }

  skip(ms: number): void {
    this.skippedMs += ms;
  }

  [Symbol.dispose](): void {
    Object.assign(portableClock, this.original);
  }
}

/** Timeouts can have the same delay, and must not fire early. */
function isProgressCheck(): boolean {
  return new Error().stack!.includes("ProgressMonitor");
}
