/**
 * Accepts the connections of an HTTP address. The runtime's server cannot limit connections, reload
 * keys or request client certificates, so it listens on a private loopback port, and each
 * connection is relayed to it.
 */
import { type Clock, every, sleep, type Timer } from "../../lib/async/clock.ts";
import { type Scheduler, schedulerOf } from "../../lib/async/scheduler.ts";
import { runAcceptLoop } from "../../lib/net/accept_loop.ts";
import { withoutMapping } from "../../lib/net/ip_address.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { RateLimitedWarning } from "../../lib/logging/rate_limited_warning.ts";
import { ANONYMOUS } from "../../security/principal.ts";
import { Client } from "../../broker/network/client.ts";
import type { Transport } from "../../broker/network/connection.ts";
import type { ConnectionLimits } from "../../broker/network/connection_limits.ts";
import { HTTP_LISTENER } from "../../broker/network/https_listeners.ts";
import { INNER_HOST, LoopbackRelay } from "./loopback_relay.ts";
import type { Peer } from "./request_origin.ts";

/** How often idle connections are checked for. */
const IDLE_CHECK_MS = 1_000;

/** How much an unauthenticated HTTP/1 connection may send per request. The rest stays in the socket until it authenticates. */
const UNAUTHENTICATED_BYTES_MAX = 128 * 1024;

/** A client connection, as the requests that arrive on it see it. */
export interface HttpConnection {
  readonly peer: Peer;
  /** Must be called when the headers of a request have arrived. Null if the request may be handled now. */
  requestStarted(): Promise<void> | null;
  /** Lets the rest of the current request through, authenticated or not. */
  allowBody(): void;
  /** See `LoopbackRelay.limitInput`. */
  limitInput(bytes: number): void;
  /** Resolves when the connection has closed. */
  readonly closed: Promise<void>;
  /** Aborted as soon as the client closes its side, even while a handler is running. */
  readonly disconnected: AbortSignal;
  close(): void;
}

/** Wraps a connection in TLS, and sets the client's principal from its certificate. */
export type Encrypt = (socket: Deno.TcpConn, client: Client) => Transport;

export interface HttpConnectionsOptions {
  readonly listener: Deno.TcpListener;
  /** The loopback port of the runtime's server. */
  readonly serverPort: number;
  readonly limits: ConnectionLimits;
  /** The idle timeout. A negative value disables it. */
  readonly idleMsMax: () => number;
  /** Null for plaintext. */
  readonly encrypt: Encrypt | null;
  readonly clock: Clock;
  readonly logger: LogOutput;
}

export class HttpConnections {
  private readonly open = new Set<LoopbackRelay>();
  /** The client connections, by the source port that the inner server sees. */
  private readonly peers = new Map<number, HttpConnection>();
  private readonly idleCheck: Timer;
  private readonly acceptFailed: RateLimitedWarning;
  private readonly scheduler: Scheduler;
  /** Accepts share a queue with unauthenticated HTTP/1 requests, so that they cannot outrun the requests. */
  private readonly owners = { unauthenticated: {}, authenticated: {} };
  private isClosed = false;

  constructor(private readonly options: HttpConnectionsOptions) {
    const { listener, limits, clock, logger } = options;
    this.acceptFailed = new RateLimitedWarning(
      "failed to accept an HTTP connection",
      logger,
      clock,
    );
    this.scheduler = schedulerOf(clock);
    this.idleCheck = every(clock, IDLE_CHECK_MS, () => this.closeIdle());
    void runAcceptLoop({
      listener,
      isOpen: () => !this.isClosed,
      waitForSlot: () => limits.waitForSlot(),
      handle: (socket) => this.serveWhenSlotFree(socket),
      sleep: (ms) => sleep(clock, ms),
      warn: (error) => this.acceptFailed.log({ error: String(error) }),
    });
  }

  /** Returns undefined for a connection that was not relayed by this class. */
  find(host: string | undefined, port: number | undefined): HttpConnection | undefined {
    // Any local process can connect from the same port of another loopback address.
    return host === INNER_HOST && port !== undefined ? this.peers.get(port) : undefined;
  }

  private admit(owner: keyof typeof this.owners): Promise<void> {
    return this.scheduler.admit("service", this.owners[owner]);
  }

  private async serveWhenSlotFree(socket: Deno.TcpConn): Promise<void> {
    const { limits } = this.options;
    await this.admit("unauthenticated");
    const host = withoutMapping(socket.remoteAddr.hostname);
    // A connection that will be rejected must not evict another.
    while (!this.isClosed && limits.rejectionReason(host) === null) {
      const capacity = limits.acquireSlot(true);
      if (capacity === null) break;
      await capacity;
    }
    if (this.isClosed) socket.close();
    else void this.serve(socket);
  }

  private async serve(socket: Deno.TcpConn): Promise<void> {
    const { limits, serverPort, encrypt, clock, logger } = this.options;
    const { hostname, port } = socket.remoteAddr;
    const host = withoutMapping(hostname);
    const reason = limits.rejectionReason(host);
    if (reason !== null) {
      socket.close();
      logger.info("connection rejected", { reason, client: host, listener: HTTP_LISTENER });
      return;
    }
    const client = new Client(host, port, HTTP_LISTENER, "broker");
    const transport = encrypt?.(socket, client) ?? socket;
    const relay = new LoopbackRelay(transport, clock);
    const pending = limits.unauthenticated.add(
      `${host}:${port}`,
      HTTP_LISTENER,
      () => relay.close(),
    );
    const closed = Promise.withResolvers<void>();
    const disconnect = new AbortController();
    let isAuthenticated = false;
    const onAuthenticated = () => {
      isAuthenticated = true;
      pending.succeeded();
      relay.liftLimits();
    };
    const opened = (innerPort: number) => {
      const principal = client.principal === ANONYMOUS ? null : client.principal;
      this.peers.set(innerPort, {
        peer: { host, port, isEncrypted: encrypt !== null, principal, onAuthenticated },
        requestStarted: () => {
          if (isAuthenticated) return this.admit("authenticated");
          pending.extend();
          relay.allow(UNAUTHENTICATED_BYTES_MAX);
          return relay.isHttp2 ? null : this.admit("unauthenticated");
        },
        allowBody: () => relay.allow(Infinity),
        limitInput: (bytes) => relay.limitInput(bytes),
        closed: closed.promise,
        disconnected: disconnect.signal,
        close: () => relay.close(),
      });
    };
    relay.allow(UNAUTHENTICATED_BYTES_MAX);
    this.open.add(relay);
    limits.recordOpen(host);
    try {
      await relay.run(serverPort, {
        opened,
        inputEnded: () => disconnect.abort(),
        closed: (innerPort) => this.peers.delete(innerPort),
      });
    } catch (error) {
      const details = { client: `${host}:${port}`, listener: HTTP_LISTENER };
      logger.debug("connection closed", { reason: (error as Error).message, ...details });
    } finally {
      pending.closed();
      closed.resolve();
      disconnect.abort();
      this.open.delete(relay);
      limits.recordClose(host);
    }
  }

  private closeIdle(): void {
    this.options.limits.unauthenticated.closeExpired();
    const idleMsMax = this.options.idleMsMax();
    if (idleMsMax < 0) return;
    const sinceMs = this.options.clock.monotonic() - idleMsMax;
    for (const relay of this.open) if (relay.activeMs < sinceMs) relay.close();
  }

  /** Stops accepting connections. Open connections are unaffected. */
  stopListening(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.options.listener.close();
    this.options.limits.wakeWaiters();
    this.idleCheck.cancel();
  }

  closeAll(): void {
    for (const relay of this.open) relay.close();
  }
}
