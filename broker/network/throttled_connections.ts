/**
 * Connections from addresses that exceed their connection rate quota (KIP-612). They are never
 * served, and are closed after a delay because the client would otherwise reconnect immediately.
 */
import type { Clock } from "../../lib/async/clock.ts";

/** The maximum number that are held open. Additional connections are closed immediately. */
export const THROTTLED_CONNECTIONS_MAX = 1_000;

export class ThrottledConnections {
  private readonly held = new Set<() => void>();

  constructor(
    private readonly clock: Clock,
    /** Called after a held connection is closed. */
    private readonly onClosed: () => void = () => {},
    private readonly connectionsMax = THROTTLED_CONNECTIONS_MAX,
  ) {}

  get size(): number {
    return this.held.size;
  }

  /** Closes a connection after `delayMs`. */
  closeAfter(connection: { close(): void }, delayMs: number): void {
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
