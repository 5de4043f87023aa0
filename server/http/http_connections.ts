/**
 * The connections of an HTTP address. The runtime's server can neither limit them, nor renew its keys, nor ask
 * for certificates: so it listens for this process alone, and each connection is passed on to it from here.
 */
import { type Clock, every, pause, type Timer } from "../../lib/async/clock.ts";
import { withoutMapping } from "../../lib/net/ip_address.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { RareWarning } from "../../lib/logging/rate_limited_warning.ts";
import { ANONYMOUS } from "../../security/principal.ts";
import { BurstLimiter } from "../../broker/network/burst_limiter.ts";
import { Client } from "../../broker/network/client.ts";
import type { Transport } from "../../broker/network/connection.ts";
import type { ConnectionLimits } from "../../broker/network/connection_limits.ts";
import { HTTP_LISTENER } from "../../broker/network/https_listeners.ts";
import { INNER_HOST, Passage } from "./loopback_relay.ts";
import type { Peer } from "./request_origin.ts";
import { ReadBudget } from "./read_budget.ts";

/** How long accepting rests after it failed (too many open files), in milliseconds. */
const ACCEPT_PAUSE_MS = 100;

/** How often idle connections are looked for, in milliseconds. */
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
  /** Resolves when the connection has closed. */
  readonly closed: Promise<void>;
  close(): void;
}

/** Encrypts a connection; the client becomes whom its certificate stands for. */
export type Encrypt = (socket: Deno.TcpConn, client: Client) => Transport;

export interface HttpConnectionsOptions {
  readonly listener: Deno.TcpListener;
  /** Where the runtime's server listens on this machine. */
  readonly serverPort: number;
  readonly limits: ConnectionLimits;
  /** How long nothing may come nor go, in milliseconds; no limit below 0. */
  readonly idleMsMax: () => number;
  /** Null where nothing is encrypted. */
  readonly encrypt: Encrypt | null;
  readonly clock: Clock;
  readonly logger: LogOutput;
}

export class HttpConnections {
  private readonly open = new Set<Passage>();
  /** Who is at the other end, by the port that the server sees. */
  private readonly peers = new Map<number, HttpConnection>();
  private readonly idleCheck: Timer;
  private readonly acceptFailed: RareWarning;
  /** Paces accepts and unauthenticated HTTP/1 requests together, so that accepts cannot outrun the requests. */
  private readonly bursts: BurstLimiter;
  private readonly http2Budget: ReadBudget;
  private isClosed = false;

  constructor(private readonly options: HttpConnectionsOptions) {
    const { clock, logger } = options;
    this.acceptFailed = new RareWarning("HTTP connection cannot be accepted", logger, clock);
    this.bursts = new BurstLimiter(clock);
    this.http2Budget = new ReadBudget(clock);
    this.idleCheck = every(clock, IDLE_CHECK_MS, () => this.closeIdle());
    void this.acceptAll();
  }

  /** Undefined for a connection that did not come through here. */
  find(host: string | undefined, port: number | undefined): HttpConnection | undefined {
    // Any local process can connect from the same port of another loopback address.
    return host === INNER_HOST && port !== undefined ? this.peers.get(port) : undefined;
  }

  private async acceptAll(): Promise<void> {
    const { listener, limits, clock } = this.options;
    while (!this.isClosed) {
      const room = limits.roomForAnother();
      if (room !== null) {
        await room;
        continue;
      }
      try {
        const socket = await listener.accept();
        await this.bursts.wait();
        const host = withoutMapping(socket.remoteAddr.hostname);
        // A connection that will be rejected must not evict another.
        while (!this.isClosed && limits.refusalOf(host) === null) {
          const room = limits.makeRoom(true);
          if (room === null) break;
          await room;
        }
        if (this.isClosed) socket.close();
        else void this.serve(socket);
      } catch (error) {
        if (this.isClosed) return;
        this.acceptFailed.tell({ error: String(error) });
        await pause(clock, ACCEPT_PAUSE_MS);
      }
    }
  }

  private async serve(socket: Deno.TcpConn): Promise<void> {
    const { limits, serverPort, encrypt, clock, logger } = this.options;
    const { hostname, port } = socket.remoteAddr;
    const host = withoutMapping(hostname);
    const reason = limits.refusalOf(host);
    if (reason !== null) {
      socket.close();
      logger.info("connection refused", { reason, client: host, listener: HTTP_LISTENER });
      return;
    }
    try {
      socket.setNoDelay(true);
      socket.setKeepAlive(true);
    } catch {
      // The client has left already, which macOS says here: reading tells.
    }
    const client = new Client(host, port, HTTP_LISTENER, "broker");
    const passage = new Passage(encrypt?.(socket, client) ?? socket, clock, this.http2Budget);
    const pending = limits.unauthenticated.add(
      `${host}:${port}`,
      HTTP_LISTENER,
      () => passage.close(),
    );
    const closed = Promise.withResolvers<void>();
    let isAuthenticated = false;
    const onAuthenticated = () => {
      isAuthenticated = true;
      pending.succeeded();
      passage.liftLimits();
    };
    const opened = (innerPort: number) => {
      const principal = client.principal === ANONYMOUS ? null : client.principal;
      this.peers.set(innerPort, {
        peer: { host, port, isEncrypted: encrypt !== null, principal, onAuthenticated },
        requestStarted: () => {
          if (isAuthenticated) return null;
          pending.extend();
          passage.allow(UNAUTHENTICATED_BYTES_MAX);
          return passage.isHttp2 ? null : this.bursts.wait();
        },
        allowBody: () => passage.allow(Infinity),
        closed: closed.promise,
        close: () => passage.close(),
      });
    };
    passage.allow(UNAUTHENTICATED_BYTES_MAX);
    this.open.add(passage);
    limits.opened(host);
    try {
      await passage.run(serverPort, {
        opened,
        closed: (innerPort) => this.peers.delete(innerPort),
      });
    } catch (error) {
      const details = { client: `${host}:${port}`, listener: HTTP_LISTENER };
      logger.debug("connection closed", { reason: (error as Error).message, ...details });
    } finally {
      pending.closed();
      closed.resolve();
      this.open.delete(passage);
      limits.ended(host);
    }
  }

  private closeIdle(): void {
    this.options.limits.unauthenticated.closeExpired();
    const idleMsMax = this.options.idleMsMax();
    if (idleMsMax < 0) return;
    const sinceMs = this.options.clock.monotonic() - idleMsMax;
    for (const passage of this.open) if (passage.activeMs < sinceMs) passage.close();
  }

  /** Takes no further connections; those that are open go on. */
  stopListening(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.options.listener.close();
    this.options.limits.lookAgain();
    this.idleCheck.cancel();
  }

  closeAll(): void {
    for (const passage of this.open) passage.close();
  }
}
