/** Limits the streams of the gRPC listener across its connections. */
import type { Clock } from "../../lib/async/clock.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { RateLimitedWarning } from "../../lib/logging/rate_limited_warning.ts";
import type { HttpConnection } from "./http_connections.ts";
import type { Exchange } from "./request_origin.ts";

/** SETTINGS_MAX_CONCURRENT_STREAMS. The runtime's HTTP server has the same value. */
export const STREAMS_PER_CONNECTION_MAX = 200;

const CALLS_MAX = 4_000;
const CALLS_PER_PRINCIPAL_MAX = 1_000;

export const TOO_MANY_CALLS =
  `Too many calls in flight: the limit is ${CALLS_MAX}, and ${CALLS_PER_PRINCIPAL_MAX} per principal. Retry later.`;

/** Streams that await authentication, or the delivery of their rejection. */
const PENDING_STREAMS_MAX = 1_000;

const CONSECUTIVE_REJECTIONS_MAX = 100;

export class Http2Streams {
  /** Oldest first. Evicting the oldest keeps the listener available to callers with credentials. */
  private readonly pending = new Set<Exchange>();
  /** The pending streams that have been rejected. They are evicted first. */
  private readonly rejected = new Set<Exchange>();
  private calls = 0;
  private readonly callsByPrincipal = new Map<string, number>();
  private readonly rejections = new WeakMap<HttpConnection, number>();
  private readonly warning: RateLimitedWarning;

  constructor(clock: Clock, logger: LogOutput) {
    this.warning = new RateLimitedWarning("gRPC limit reached", logger, clock);
  }

  add(exchange: Exchange): void {
    this.pending.add(exchange);
    void exchange.ended.then(() => this.removePending(exchange));
    if (this.pending.size <= PENDING_STREAMS_MAX) return;
    const [oldest] = this.rejected.size > 0 ? this.rejected : this.pending;
    this.removePending(oldest);
    oldest.abort();
    this.warning.log({ reason: `more than ${PENDING_STREAMS_MAX} calls await authentication` });
  }

  private removePending(exchange: Exchange): boolean {
    this.rejected.delete(exchange);
    return this.pending.delete(exchange);
  }

  private countCalls(principal: string, change: number): void {
    this.calls += change;
    const count = (this.callsByPrincipal.get(principal) ?? 0) + change;
    if (count === 0) this.callsByPrincipal.delete(principal);
    else this.callsByPrincipal.set(principal, count);
  }

  /** Called once a stream is authenticated. Returns false if it has ended or there are too many calls. */
  startCall(exchange: Exchange, connection: HttpConnection, principal: string): boolean {
    // Closing the connection of a valid caller would also end its running calls.
    this.rejections.delete(connection);
    if (
      this.calls >= CALLS_MAX || this.callsByPrincipal.get(principal) === CALLS_PER_PRINCIPAL_MAX
    ) {
      this.warning.log({ reason: TOO_MANY_CALLS, principal });
      return false;
    }
    if (!this.removePending(exchange)) return false;
    this.countCalls(principal, 1);
    void exchange.ended.then(() => this.countCalls(principal, -1));
    return true;
  }

  recordRejection(exchange: Exchange, connection: HttpConnection): void {
    if (this.pending.has(exchange)) this.rejected.add(exchange);
    const count = (this.rejections.get(connection) ?? 0) + 1;
    this.rejections.set(connection, count);
    if (count !== CONSECUTIVE_REJECTIONS_MAX) return;
    connection.close();
    this.warning.log({
      reason: `closed a connection after ${count} consecutive rejected calls`,
      client: connection.peer.host,
    });
  }
}
