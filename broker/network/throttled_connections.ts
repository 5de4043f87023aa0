/**
 * Connections of addresses that make too many too fast (KIP-612). They are not served, and closed
 * only after a while: what is closed at once is made anew at once.
 */
import type { Clock } from "../../lib/async/clock.ts";

/** How many are kept open; beyond it, they are closed at once. */
export const REFUSED_CONNECTIONS_MAX = 1_000;

export class RefusedConnections {
  private readonly held = new Set<() => void>();

  constructor(
    private readonly clock: Clock,
    /** Called when one was closed. */
    private readonly onClosed: () => void = () => {},
    private readonly connectionsMax = REFUSED_CONNECTIONS_MAX,
  ) {}

  get size(): number {
    return this.held.size;
  }

  /** Closes a connection, after so many milliseconds. */
  refuse(connection: { close(): void }, delayMs: number): void {
    if (this.held.size >= this.connectionsMax) return connection.close();
    const end = () => {
      timer.cancel();
      this.held.delete(end);
      connection.close();
      this.onClosed();
    };
    const timer = this.clock.schedule(delayMs, end);
    this.held.add(end);
  }

  closeAll(): void {
    for (const end of [...this.held]) end();
  }
}
