/** Bounded waiting for tests: a condition that never holds fails with a message instead of hanging. */

/** Generous, because CI runs with coverage on busy cores. It is shorter than the timeout of a test. */
const TIMEOUT_MS = 120_000;

const INTERVAL_MS = 1;

// Tests may replace the global timer functions.
const { setTimeout, clearTimeout } = globalThis;

export class WaitTimeoutError extends Error {
  override name = "WaitTimeoutError";

  constructor(what: string, timeoutMs: number) {
    super(`timed out after ${timeoutMs} ms waiting for: ${what}`);
  }
}

export interface WaitOptions {
  /** The delay between two polls. */
  readonly intervalMs?: number;
  readonly timeoutMs?: number;
}

/**
 * Polls until the result is neither null nor undefined, and returns it. Throws `WaitTimeoutError`
 * after the timeout, even if a poll never returns. The message defaults to the source of `poll`.
 *
 * It always waits for a timer between polls. In-memory networks respond within microtasks, so a
 * loop without a timer would starve the timers of the node that it waits for.
 */
export async function waitFor<T>(
  poll: () => T | null | undefined | Promise<T | null | undefined>,
  what: string = String(poll),
  { intervalMs = INTERVAL_MS, timeoutMs = TIMEOUT_MS }: WaitOptions = {},
): Promise<T> {
  // Created here so that its stack trace shows the caller.
  const error = new WaitTimeoutError(what, timeoutMs);
  const timeout = Promise.withResolvers<never>();
  let isTimedOut = false;
  const timer = setTimeout(() => {
    isTimedOut = true;
    timeout.reject(error);
  }, timeoutMs);
  const pollRepeatedly = async (): Promise<T> => {
    while (!isTimedOut) {
      const result = await poll();
      if (result !== null && result !== undefined) return result;
      await new Promise((resolve) => setTimeout(resolve, intervalMs));
    }
    throw error;
  };
  try {
    return await Promise.race([pollRepeatedly(), timeout.promise]);
  } finally {
    clearTimeout(timer);
  }
}

/** Like `waitFor`, but polls until `condition` is true. */
export async function waitUntil(
  condition: () => boolean | Promise<boolean>,
  what: string = String(condition),
  options: WaitOptions = {},
): Promise<void> {
  await waitFor(async () => await condition() || null, what, options);
}

/** Bounds a loop that drives the system itself and must not wait for timers between its steps. */
export class LoopDeadline {
  private readonly endMs: number;

  constructor(private readonly what: string, private readonly timeoutMs = TIMEOUT_MS) {
    this.endMs = performance.now() + timeoutMs;
  }

  /** Throws `WaitTimeoutError` if the deadline has passed. */
  check(): void {
    if (performance.now() >= this.endMs) throw new WaitTimeoutError(this.what, this.timeoutMs);
  }
}
