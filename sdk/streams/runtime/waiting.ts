/** The ways in which the runtime's loops wait. */
import { afterForcedIoPoll, inNextIteration } from "../../../lib/async/clock.ts";
import { portableClock } from "../../runtime/clock.ts";

/** How long a loop computes before it lets timers and sockets run. */
export const SLICE_MS = 20;

export function yieldToIo(): Promise<void> {
  return new Promise((resolve) => afterForcedIoPoll(resolve));
}

/** Settles like `work`, or rejects with the signal's reason. The work itself continues. */
export function abortable<T>(signal: AbortSignal, work: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const abort = () => reject(signal.reason);
    if (signal.aborted) abort();
    else signal.addEventListener("abort", abort, { once: true });
    work.then(resolve, reject).finally(() => signal.removeEventListener("abort", abort));
  });
}

/** Rejects with the signal's reason if it is aborted first. */
export async function delay(signal: AbortSignal, ms: number): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  const timer = portableClock.schedule(ms, resolve);
  try {
    await abortable(signal, promise);
  } finally {
    timer.cancel();
  }
}

/** Lets one loop sleep until it has work. A notification that arrives while the loop is busy ends its next wait. */
export class WorkSignal {
  private isNotified = false;
  private resume: (() => void) | null = null;

  readonly notify = (): void => {
    this.isNotified = true;
    this.resume?.();
  };

  async wait(timeoutMs = Infinity): Promise<void> {
    if (!this.isNotified && timeoutMs > 0) {
      const timer = timeoutMs < Infinity ? portableClock.schedule(timeoutMs, this.notify) : null;
      await new Promise<void>((resolve) => this.resume = resolve);
      this.resume = null;
      timer?.cancel();
    }
    // Notifications from promises that are already settled would otherwise starve the event loop.
    await new Promise<void>((resolve) => inNextIteration(resolve));
    this.isNotified = false;
  }
}
