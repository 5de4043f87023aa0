/** Exponential backoff for restarting a process that has exited. */
import { backoffMs } from "../../lib/async/backoff.ts";

const FIRST_DELAY_MS = 500;
export const DELAY_MS_MAX = 30_000;

/** The backoff is reset after a node has run this long. */
const STABLE_MS = 60_000;

/** After this many consecutive failed restarts, the node is not restarted again. */
export const ATTEMPTS_MAX = 8;

export class RestartBackoff {
  private attempts = 0;

  /**
   * Returns the delay before restarting a node that exited after `ranMs`, or null if it must not be
   * restarted.
   */
  delayAfter(ranMs: number): number | null {
    if (ranMs >= STABLE_MS) this.attempts = 0;
    if (this.attempts === ATTEMPTS_MAX) return null;
    return backoffMs(this.attempts++, FIRST_DELAY_MS, DELAY_MS_MAX);
  }
}
