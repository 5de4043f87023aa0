/** Polls for a condition. */
import { CheckError } from "./report.ts";

const TIMEOUT_MS = 60_000;

const POLL_INTERVAL_MS = 50;

/**
 * Calls `poll` until it returns a value other than `undefined`, and returns that value. On timeout,
 * throws `CheckError` with the description and the last state that `poll` passed to `observe`.
 */
export async function eventually<T>(
  description: string,
  poll: (observe: (observed: string) => void) => Promise<T | undefined>,
  timeoutMs = TIMEOUT_MS,
): Promise<T> {
  const deadline = performance.now() + timeoutMs;
  let observed = "nothing";
  for (;;) {
    const result = await poll((text) => observed = text);
    if (result !== undefined) return result;
    if (performance.now() > deadline) {
      throw new CheckError(
        `timed out after ${timeoutMs} ms waiting until ${description}; last observed: ${observed}`,
      );
    }
    await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS));
  }
}
