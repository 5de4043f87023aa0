/** When a node that has ended is started again. */

const FIRST_DELAY_MS = 500;
const DELAY_MS_MAX = 30_000;

/** A node that has run for so long, in milliseconds, has overcome what ended it before. */
const STEADY_MS = 60_000;

/** So many starts in a row may come to nothing before the node is left alone. */
export const ATTEMPTS_MAX = 8;

export class Restarts {
  private attempts = 0;

  /**
   * How long to wait before a node is started that has ended after `ranMs` milliseconds; null where it is
   * not to be started again.
   */
  delayAfter(ranMs: number): number | null {
    if (ranMs >= STEADY_MS) this.attempts = 0;
    if (this.attempts === ATTEMPTS_MAX) return null;
    return Math.min(FIRST_DELAY_MS * 2 ** this.attempts++, DELAY_MS_MAX);
  }
}
