/**
 * The listeners of a node: accepts connections within the limits, serves them, closes idle ones,
 * and lets go of them in order at the end.
 */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { atMost, type Clock, every, type Timer } from "../../lib/async/clock.ts";
import { withoutMapping } from "../../lib/net/ip_address.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { RareWarning } from "../../lib/logging/rate_limited_warning.ts";
import type { ConnectionRates } from "../../quota/connection_rates.ts";
import { AuthenticationPacer } from "./authentication_pacer.ts";
import { BufferPool } from "./buffer_pool.ts";
import { BurstLimiter } from "./burst_limiter.ts";
import { Client } from "./client.ts";
import { Connection, type RequestProcessor, type Transport } from "./connection.ts";
import { ConnectionLimits } from "./connection_limits.ts";
import { hasLogins, hasTls, type ListenerSpec } from "./listeners.ts";
import type { RequestTimes } from "./response.ts";
import { RefusedConnections } from "./throttled_connections.ts";
import { RequestBuffers } from "./request_buffers.ts";
import { SlowRequests } from "./slow_requests.ts";
import type { Listen, ListeningSocket, Socket } from "../../lib/net/sockets.ts";
import { tcpTransport } from "./tcp_transport.ts";

/** What all connections may hold of received requests where the config sets no limit, in bytes. */
const REQUEST_BYTES_IN_FLIGHT_MAX = 256 * 1024 * 1024;

/** While answers on their way take no more than this, in bytes, large ones leave in large pieces. */
const RESPONSE_BYTES_COMFORTABLE = 16 * 1024 * 1024;

/** How often idle connections are looked for, in milliseconds. */
const IDLE_CHECK_MS = 1_000;

/** How long accepting rests after it failed (too many open files), in milliseconds. */
const ACCEPT_PAUSE_MS = 100;

/** With more connections than this, accepting and closing them is spread over event loop iterations. */
const UNPACED_CONNECTIONS_MAX = 500;

/** How long answers may take at shutdown, in milliseconds. */
const DRAIN_MS_MAX = 10_000;

/** What cannot be listened on: a listener, or an address for HTTP, which has no name. */
interface WantedAddress {
  readonly name?: string;
  /** Empty for all addresses of the machine. */
  readonly host: string;
  readonly port: number;
}

/** A port cannot be bound. */
export class ListenError extends Error {
  override name = "ListenError";
  /** `taken` is the address where somebody has it, and null where something else is wrong. */
  constructor(message: string, readonly taken: WantedAddress | null) {
    super(message);
  }
}

/** Why an address cannot be had, with the config key that names it. */
export function listenError(key: string, wanted: WantedAddress, failure: unknown): ListenError {
  const { name, host, port } = wanted;
  const address = `${name === undefined ? "" : `${name}://`}${host || "*"}:${port}`;
  if (failure instanceof Deno.errors.AddrInUse) {
    return new ListenError(
      `${key}: port ${port} is in use (${address}); stop what uses it, or choose another port`,
      wanted,
    );
  }
  const why = failure instanceof Error ? failure.message : String(failure);
  return new ListenError(`${key}: cannot listen on ${address}: ${why}`, null);
}

export interface ServerOptions {
  readonly config: BrokerConfig;
  readonly process: RequestProcessor;
  readonly rates: ConnectionRates;
  /** Whether Produce requests of a connection may follow each other. */
  readonly mayPipeline: () => boolean;
  /** Told how long requests take that have no answer. */
  readonly unanswered?: RequestTimes;
  /** For how many connections the process has descriptors. */
  readonly descriptors: number;
  readonly clock: Clock;
  readonly logger: LogOutput;
  /** What the listeners ask of clients; nothing unless given. */
  readonly security?: ConnectionSecurity;
  /** `Deno.listen` unless given. */
  readonly listen?: Listen;
}

/** What stands between a connection and the handlers; null where nothing does. */
export interface ConnectionSecurity {
  /** What encrypts the connection. */
  transportOf(socket: Socket, client: Client): Transport | null;
  /** What stands before the requests of a client that has to log in. */
  gateOf(client: Client, process: RequestProcessor): RequestProcessor | null;
}

/** A bound listener. */
export interface BoundListener {
  readonly spec: ListenerSpec;
  /** The port that was bound, also where a free one was asked for. */
  readonly port: number;
}

interface OpenListener extends BoundListener {
  readonly socket: ListeningSocket;
}

export class Server {
  private listeners: OpenListener[] = [];
  private readonly connections = new Set<Connection>();
  private readonly limits: ConnectionLimits;
  private readonly inputPool: RequestBuffers;
  private readonly outputPool = new BufferPool(RESPONSE_BYTES_COMFORTABLE);
  private readonly slowRequests = new SlowRequests<Connection>();
  private readonly authenticationPacer: AuthenticationPacer;
  private readonly accepts: BurstLimiter;
  private readonly closings: BurstLimiter;
  private readonly paceClosing = (): Promise<void> | null =>
    this.connections.size > UNPACED_CONNECTIONS_MAX ? this.closings.wait() : null;
  private idleCheck: Timer | null = null;
  /** Called for every connection that has ended. */
  private onEnded: ((connection: Connection) => void) | null = null;
  /** Ends the rests of accept loops. */
  private readonly rests = new Set<() => void>();
  private readonly refused: RefusedConnections;
  /** How many connections of each listener there were, and how many of them have ended. */
  readonly accepted = new Map<string, { opened: number; ended: number }>();
  private readonly acceptFailed: RareWarning;

  constructor(private readonly options: ServerOptions) {
    const { config, descriptors, clock, logger } = options;
    this.refused = new RefusedConnections(clock, () => this.limits.lookAgain());
    const refused = () => this.refused.size;
    this.limits = new ConnectionLimits({ config, descriptors, refused, clock, logger });
    this.acceptFailed = new RareWarning("connection cannot be accepted", logger, clock);
    const queued = config.number("queued.max.request.bytes");
    this.inputPool = new RequestBuffers(queued > 0 ? queued : REQUEST_BYTES_IN_FLIGHT_MAX, clock);
    this.accepts = new BurstLimiter(clock);
    this.closings = new BurstLimiter(clock);
    this.authenticationPacer = new AuthenticationPacer(clock);
  }

  get connectionCount(): number {
    return this.connections.size;
  }

  /** Who is connected. */
  get clients(): Client[] {
    return Array.from(this.connections, ({ client }) => client);
  }

  /** How many connections have a request whose turn has not come. */
  get waitingRequests(): number {
    let count = 0;
    for (const { isWaiting } of this.connections) if (isWaiting) count++;
    return count;
  }

  /** The memory that is lent for requests and for answers, in bytes. */
  get bufferBytes(): { readonly requests: number; readonly answers: number } {
    return { requests: this.inputPool.size, answers: this.outputPool.size };
  }

  /** Binds all listeners; nothing is accepted yet. Throws `ListenError`. */
  bind(specs: readonly ListenerSpec[]): BoundListener[] {
    try {
      for (const spec of specs) {
        const socket = this.listen(spec);
        this.listeners.push({ spec, socket, port: socket.addr.port });
        this.accepted.set(spec.name, { opened: 0, ended: 0 });
      }
    } catch (error) {
      for (const { socket } of this.listeners.splice(0)) socket.close();
      throw error;
    }
    return [...this.listeners];
  }

  private listen(spec: ListenerSpec): ListeningSocket {
    const { config, listen = Deno.listen } = this.options;
    const tcpBacklog = config.number("socket.listen.backlog.size");
    const { host, port } = spec;
    const hostnames = host === "" ? ["::", "0.0.0.0"] : [host];
    let failure: unknown;
    for (const hostname of hostnames) {
      try {
        return listen({ hostname, port, tcpBacklog });
      } catch (error) {
        failure = error;
        if (error instanceof Deno.errors.AddrInUse) break;
      }
    }
    throw listenError("listeners", spec, failure);
  }

  /** Begins to accept connections on the listeners of the given role, or on all. */
  start(role?: ListenerSpec["role"]): void {
    for (const listener of this.listeners) {
      if (role === undefined || listener.spec.role === role) this.acceptAll(listener);
    }
    this.idleCheck ??= every(this.options.clock, IDLE_CHECK_MS, () => this.closeIdle());
  }

  private async acceptAll(listener: OpenListener): Promise<void> {
    while (this.listeners.includes(listener)) {
      const room = this.limits.roomForAnother();
      if (room !== null) {
        await room;
        continue;
      }
      try {
        await this.admit(await listener.socket.accept(), listener);
        if (this.connections.size > UNPACED_CONNECTIONS_MAX) await this.accepts.wait();
      } catch (error) {
        if (!this.listeners.includes(listener)) return;
        this.acceptFailed.tell({ listener: listener.spec.name, error: String(error) });
        await this.rest(ACCEPT_PAUSE_MS);
      }
    }
  }

  /** Fulfils after so many milliseconds, or when the listeners are closed. */
  private rest(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const end = () => {
        timer.cancel();
        this.rests.delete(end);
        resolve();
      };
      const timer = this.options.clock.schedule(ms, end);
      this.rests.add(end);
    });
  }

  /** Serves a connection, unless its address makes them too fast; not before the listener may. */
  private async admit(socket: Socket, listener: OpenListener): Promise<void> {
    const { rates, clock, logger } = this.options;
    const { name } = listener.spec;
    const heldMs = rates.recordAccepted(name, Math.trunc(clock.monotonic()));
    if (heldMs > 0) {
      await this.rest(heldMs);
      if (!this.listeners.includes(listener)) return socket.close();
    }
    const client = withoutMapping(socket.remoteAddr.hostname);
    const refusedMs = rates.recordAddress(name, client, Math.trunc(clock.monotonic()));
    if (refusedMs === 0) return await this.serveWhenRoom(socket, client, listener);
    logger.debug("connection refused", {
      reason: "connections from this address come too fast (connection_creation_rate)",
      client,
      listener: name,
    });
    this.refused.refuse(socket, refusedMs);
  }

  private async serveWhenRoom(socket: Socket, host: string, listener: OpenListener): Promise<void> {
    const { securityProtocol } = listener.spec;
    const mustAuthenticate = hasTls(securityProtocol) || hasLogins(securityProtocol);
    // A connection that will be rejected must not evict another.
    while (this.limits.refusalOf(host) === null) {
      const room = this.limits.makeRoom(mustAuthenticate);
      if (room === null) break;
      await room;
      if (!this.listeners.includes(listener)) return socket.close();
    }
    this.serve(socket, host, listener);
  }

  private serve(socket: Socket, host: string, { spec }: OpenListener): void {
    const { config, process, security, mayPipeline, unanswered, clock, logger } = this.options;
    const { port } = socket.remoteAddr;
    const reason = this.limits.refusalOf(host);
    if (reason !== null) {
      socket.close();
      logger.info("connection refused", { reason, client: host, listener: spec.name });
      return;
    }
    socket.setNoDelay(true);
    socket.setKeepAlive(true);
    const client = new Client(host, port, spec.name, spec.role);
    client.requestBytesMax = config.number("socket.request.max.bytes");
    const tls = security?.transportOf(socket, client) ?? null;
    const gate = security?.gateOf(client, process) ?? null;
    const connection = new Connection({
      transport: tls ?? tcpTransport(socket),
      client,
      process: gate === null ? process : this.authenticationPacer.wrap(gate),
      inputPool: this.inputPool,
      outputPool: this.outputPool,
      mayPipeline,
      paceClosing: this.paceClosing,
      unanswered,
      clock,
      logger,
    });
    client.disconnect = (reason, graceMs) => connection.disconnect(reason, graceMs);
    if (tls !== null || gate !== null) {
      client.pendingAuthentication = this.limits.unauthenticated
        .add(`${host}:${port}`, spec.name, () => connection.close());
      if (gate === null) tls!.onEstablished?.(() => client.completeAuthentication());
    }
    this.connections.add(connection);
    this.accepted.get(spec.name)!.opened++;
    this.limits.opened(host);
    connection.run().then(() => this.ended(connection));
  }

  private ended(connection: Connection): void {
    this.connections.delete(connection);
    connection.client.pendingAuthentication?.closed();
    this.accepted.get(connection.client.listener)!.ended++;
    this.limits.ended(connection.client.host);
    this.onEnded?.(connection);
  }

  private closeIdle(): void {
    const { clock, config } = this.options;
    const now = clock.monotonic();
    const idleMsMax = config.number("connections.max.idle.ms");
    for (const connection of this.connections) {
      const idleMs = now - connection.idleSince(now);
      if (idleMsMax >= 0 && idleMs > idleMsMax) {
        connection.closeBecause(`idle for ${Math.round(idleMs)} ms (connections.max.idle.ms)`);
      }
    }
    for (const connection of this.slowRequests.find(this.connections, now)) {
      connection.closeBecause("a request comes too slowly, and others wait for its memory");
    }
    this.limits.unauthenticated.closeExpired();
    this.inputPool.trim();
    this.outputPool.trim();
  }

  /** Stops accepting on the listeners of the given role, or on all, and gives up their ports. */
  stopListening(role?: ListenerSpec["role"]): void {
    const isEnded = ({ spec }: OpenListener) => role === undefined || spec.role === role;
    const ended = this.listeners.filter(isEnded);
    this.listeners = this.listeners.filter((listener) => !isEnded(listener));
    for (const { socket } of ended) socket.close();
    this.limits.lookAgain();
    for (const end of [...this.rests]) end();
    if (this.listeners.length > 0) return;
    this.refused.closeAll();
    this.idleCheck?.cancel();
  }

  /** Lets the connections to listeners of a role send the answers that they owe, then closes them. */
  async drain(role: ListenerSpec["role"]): Promise<void> {
    const open = new Set([...this.connections].filter(({ client }) => client.role === role));
    for (const connection of open) connection.drain();
    const empty = new Promise<void>((resolve) => {
      if (open.size === 0) resolve();
      this.onEnded = (connection) => {
        open.delete(connection);
        if (open.size === 0) resolve();
      };
    });
    await atMost(this.options.clock, DRAIN_MS_MAX, empty);
    for (const connection of open) connection.close();
  }

  /** Closes every connection at once. */
  closeAll(): void {
    for (const connection of this.connections) connection.close();
  }
}
