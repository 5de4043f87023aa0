/**
 * Detects requests that arrive too slowly while other connections wait for their memory. If no
 * connection is waiting, a client may be arbitrarily slow.
 */

/**
 * A client that holds such memory must transfer this many bytes per period, or finish its request.
 */
const PERIOD_MS = 5_000;
const PERIOD_BYTES_MIN = 512 * 1024;

interface Sender {
  /** Whether an incomplete request holds memory that other connections wait for. */
  readonly isBlockingOthers: boolean;
  /** The total number of bytes transferred. */
  readonly transferredBytes: number;
}

interface Mark {
  readonly atMs: number;
  readonly transferredBytes: number;
}

export class SlowRequests<S extends Sender> {
  private marks = new Map<S, Mark>();

  /** Returns the senders that are too slow. Must be called periodically with the monotonic time. */
  find(senders: Iterable<S>, nowMs: number): S[] {
    const marks = new Map<S, Mark>();
    const slow: S[] = [];
    for (const sender of senders) {
      if (!sender.isBlockingOthers) continue;
      const { transferredBytes } = sender;
      const mark = this.marks.get(sender) ?? { atMs: nowMs, transferredBytes };
      const hasElapsed = nowMs - mark.atMs >= PERIOD_MS;
      if (hasElapsed && transferredBytes - mark.transferredBytes < PERIOD_BYTES_MIN) {
        slow.push(sender);
      } else marks.set(sender, hasElapsed ? { atMs: nowMs, transferredBytes } : mark);
    }
    this.marks = marks;
    return slow;
  }
}
