/** Limits the streams of the gRPC listener across its connections. */
import type { Clock } from "../../lib/async/clock.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { RateLimitedWarning } from "../../lib/logging/rate_limited_warning.ts";
import type { HttpConnection } from "./http_connections.ts";
import type { Exchange } from "./request_origin.ts";

/** SETTINGS_MAX_CONCURRENT_STREAMS. The runtime's HTTP server has the same value. */
export const STREAMS_PER_CONNECTION_MAX = 200;

export const CALLS_MAX = 4_000;

/** Streams that await authentication, or the delivery of their rejection. */
const PENDING_STREAMS_MAX = 1_000;

const CONSECUTIVE_REJECTIONS_MAX = 100;

export class Http2Streams {
  /** Oldest first. Evicting the oldest keeps the listener available to callers with credentials. */
  private readonly pending = new Set<Exchange>();
  private readonly calls = new Set<Exchange>();
  private readonly rejections = new WeakMap<HttpConnection, number>();
  private readonly warning: RateLimitedWarning;

  constructor(clock: Clock, logger: LogOutput) {
    this.warning = new RateLimitedWarning("gRPC limit reached", logger, clock);
  }

  add(exchange: Exchange): void {
    this.pending.add(exchange);
    void exchange.ended.then(() => this.pending.delete(exchange) || this.calls.delete(exchange));
    if (this.pending.size <= PENDING_STREAMS_MAX) return;
    const [oldest] = this.pending;
    this.pending.delete(oldest);
    oldest.abort();
    this.warning.log({ reason: `more than ${PENDING_STREAMS_MAX} calls await authentication` });
  }

  /** Called once a stream is authenticated. Returns false if it has ended or there are too many calls. */
  startCall(exchange: Exchange, connection: HttpConnection): boolean {
    this.rejections.delete(connection);
    if (this.calls.size >= CALLS_MAX) {
      this.warning.log({ reason: `${CALLS_MAX} calls are in flight` });
      return false;
    }
    if (!this.pending.delete(exchange)) return false;
    this.calls.add(exchange);
    return true;
  }

  recordRejection(connection: HttpConnection): void {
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
