/**
 * A node's socket server. It accepts connections within the limits, serves them, closes idle ones,
 * and drains them at shutdown.
 */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { hasSasl, hasTls } from "../../config/security/protocols.ts";
import { awaitWithTimeout, type Clock, type Timer } from "../../lib/async/clock.ts";
import { aboutEvery } from "../../lib/async/periodic.ts";
import { messageOf } from "../../lib/error_message.ts";
import { runAcceptLoop } from "../../lib/net/accept_loop.ts";
import { withDirectReads } from "../../lib/net/direct_reads.ts";
import { withoutMapping } from "../../lib/net/ip_address.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { RateLimitedWarning } from "../../lib/logging/rate_limited_warning.ts";
import { ApiVersions } from "../../protocol/messages/18_api_versions.ts";
import type { ConnectionRates } from "../../quota/connection_rates.ts";
import { paceAuthentication } from "./authentication_pacing.ts";
import { BufferPool } from "./buffer_pool.ts";
import { type Scheduler, schedulerOf } from "../../lib/async/scheduler.ts";
import type { BudgetUsage } from "../../lib/budget_usage.ts";
import { Client } from "./client.ts";
import {
  CloseConnectionError,
  Connection,
  type RequestProcessor,
  type Transport,
} from "./connection.ts";
import { ConnectionLimits } from "./connection_limits.ts";
import type { ListenerSpec } from "./listeners.ts";
import { NO_PEERS, PeerAdmission, type PeerIdentity, shortClientId } from "./peer_admission.ts";
import type { RequestTimes } from "./response.ts";
import { ThrottledConnections } from "./throttled_connections.ts";
import { RequestBuffers } from "./request_buffers.ts";
import { SlowRequests } from "./slow_requests.ts";
import type { Listen, ListeningSocket, Socket } from "../../lib/net/sockets.ts";
import { tcpTransport } from "./tcp_transport.ts";

/** The memory limit for all incoming requests if `queued.max.request.bytes` is not set. */
const REQUEST_BYTES_IN_FLIGHT_MAX = 256 * 1024 * 1024;

/** Large responses use large chunks while all response buffers total at most this size. */
const RESPONSE_HEADROOM_BYTES = 16 * 1024 * 1024;

/** The interval between checks for idle connections. */
const IDLE_CHECK_MS = 1_000;

/** With more connections than this, accepting and closing them is spread over event loop iterations. */
const UNPACED_CONNECTIONS_MAX = 100;

/** How long shutdown waits for in-flight responses. */
const DRAIN_MS_MAX = 10_000;

/** An address to bind. Listeners have a name; HTTP addresses do not. */
interface BindAddress {
  readonly name?: string;
  /** Empty for all interfaces. */
  readonly host: string;
  readonly port: number;
}

/** A port cannot be bound. */
export class ListenError extends Error {
  override name = "ListenError";
  /** `addressInUse` is null if the bind failed for a reason other than EADDRINUSE. */
  constructor(message: string, readonly addressInUse: BindAddress | null) {
    super(message);
  }
}

/** Creates the error for a failed bind, naming the config key that sets the address. */
export function listenError(key: string, bindAddress: BindAddress, failure: unknown): ListenError {
  const { name, host, port } = bindAddress;
  const address = `${name === undefined ? "" : `${name}://`}${host || "*"}:${port}`;
  if (failure instanceof Deno.errors.AddrInUse) {
    return new ListenError(
      `${key}: port ${port} is in use (${address}); stop the process that uses it, or choose ` +
        "another port",
      bindAddress,
    );
  }
  const reason = messageOf(failure);
  return new ListenError(`${key}: cannot listen on ${address}: ${reason}`, null);
}

export interface ServerOptions {
  readonly config: BrokerConfig;
  readonly process: RequestProcessor;
  readonly rates: ConnectionRates;
  /** Whether Produce requests may be pipelined. */
  readonly mayPipeline: (client: Client) => boolean;
  /** See `ConnectionOptions`. */
  readonly unacknowledged?: () => number;
  /** Records the total time of requests that have no response. */
  readonly noResponseTimes?: RequestTimes;
  /** The number of file descriptors available for connections. */
  readonly descriptors: number;
  readonly clock: Clock;
  readonly logger: LogOutput;
  /** TLS and SASL for the listeners. Defaults to neither. */
  readonly security?: ConnectionSecurity;
  /** Defaults to `Deno.listen`. */
  readonly listen?: Listen;
}

/** The security layers between a connection and the request handlers. */
export interface ConnectionSecurity {
  /** Defaults to no other nodes. */
  readonly peerIdentity?: PeerIdentity;
  /** Returns the TLS transport, or null if the listener does not use TLS. */
  transportOf(socket: Socket, client: Client): Transport | null;
  /**
   * Wraps `process` with SASL authentication, or returns null if the listener does not use SASL.
   */
  gateOf(client: Client, process: RequestProcessor): RequestProcessor | null;
}

export interface BoundListener {
  readonly spec: ListenerSpec;
  /** The actual port, even if the spec requests an ephemeral one. */
  readonly port: number;
}

interface OpenListener extends BoundListener {
  readonly socket: ListeningSocket;
}

export class Server {
  private listeners: OpenListener[] = [];
  private readonly connections = new Set<Connection>();
  private readonly limits: ConnectionLimits;
  private readonly peers: PeerIdentity;
  private readonly admission: PeerAdmission;
  private readonly inputPool: RequestBuffers;
  private readonly outputPool = new BufferPool(RESPONSE_HEADROOM_BYTES);
  private readonly slowRequests = new SlowRequests<Connection>();
  private readonly scheduler: Scheduler;
  private readonly paceClosing = (): Promise<void> | null =>
    this.connections.size > UNPACED_CONNECTIONS_MAX
      ? this.scheduler.admit("connection", this)
      : null;
  private idleCheck: Timer | null = null;
  /** The listeners of `startRestricted`, with their client IDs. */
  private readonly restricted = new Map<OpenListener, string>();
  /** Called for each connection that has closed. */
  private onClosed: ((connection: Connection) => void) | null = null;
  /** Callbacks that wake sleeping accept loops. */
  private readonly sleepers = new Set<() => void>();
  private readonly throttled: ThrottledConnections;
  /** The number of connections opened and closed, per listener. */
  readonly accepted = new Map<string, { opened: number; ended: number }>();
  private readonly acceptFailed: RateLimitedWarning;

  constructor(private readonly options: ServerOptions) {
    const { config, descriptors, clock, logger } = options;
    this.throttled = new ThrottledConnections(clock, () => this.limits.wakeWaiters());
    const throttled = () => this.throttled.size;
    const reserved = () => this.admission.reservedDescriptors;
    this.limits = new ConnectionLimits({ config, descriptors, throttled, reserved, clock, logger });
    this.peers = options.security?.peerIdentity ?? NO_PEERS;
    this.admission = new PeerAdmission({
      identity: this.peers,
      limits: this.limits,
      listeners: () => [...new Set(this.listeners.map(({ spec }) => spec))],
      descriptors,
      clock,
      logger,
    });
    this.acceptFailed = new RateLimitedWarning("failed to accept connection", logger, clock);
    const queued = config.number("queued.max.request.bytes");
    this.inputPool = new RequestBuffers(queued > 0 ? queued : REQUEST_BYTES_IN_FLIGHT_MAX, clock);
    this.scheduler = schedulerOf(clock);
  }

  get connectionBudget(): BudgetUsage {
    return this.limits.budget;
  }

  get connectionCount(): number {
    return this.connections.size;
  }

  /** The connected clients. */
  get clients(): Client[] {
    return Array.from(this.connections, ({ client }) => client);
  }

  /** The number of connections that are waiting to start their next request. */
  get waitingRequests(): number {
    let count = 0;
    for (const { isWaiting } of this.connections) if (isWaiting) count++;
    return count;
  }

  /** The memory lent for requests and for responses. */
  get bufferBytes(): { readonly requests: number; readonly responses: number } {
    return { requests: this.inputPool.size, responses: this.outputPool.size };
  }

  /** Binds all listeners without accepting connections yet. Throws `ListenError`. */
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
    const bound = [...this.listeners];
    for (const listener of bound) this.bindOtherLoopback(listener);
    return bound;
  }

  /**
   * `localhost` has two addresses. The runtime binds the resolver's first, which is usually `::1`,
   * whereas Kafka binds 127.0.0.1, and some clients try only one of them.
   */
  private bindOtherLoopback({ spec, socket, port }: OpenListener): void {
    if (spec.host !== "localhost") return;
    const host = socket.addr.hostname === "127.0.0.1" ? "::1" : "127.0.0.1";
    try {
      this.listeners.push({ spec, port, socket: this.listen({ ...spec, host, port }) });
    } catch (error) {
      // Many machines have no IPv6.
      const level = host === "::1" ? "debug" : "warn";
      const fields = { listener: spec.name, host, error: (error as Error).message };
      this.options.logger[level]("failed to bind one address of localhost", fields);
    }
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

  /** Starts accepting connections on the listeners with the given role (default: all). */
  start(role?: ListenerSpec["role"]): void {
    for (const listener of this.listeners) {
      if (role !== undefined && listener.spec.role !== role) continue;
      if (!this.restricted.delete(listener)) this.acceptAll(listener);
    }
    this.idleCheck ??= aboutEvery(this.options.clock, IDLE_CHECK_MS, () => this.closeIdle());
  }

  /** Starts a listener early. Until `start`, it serves only ApiVersions requests with the client ID. */
  startRestricted(name: string, clientId: string): void {
    for (const listener of this.listeners.filter(({ spec }) => spec.name === name)) {
      this.restricted.set(listener, clientId);
      this.acceptAll(listener);
    }
  }

  private acceptAll(listener: OpenListener): void {
    const { spec } = listener;
    void runAcceptLoop({
      listener: listener.socket,
      isOpen: () => this.listeners.includes(listener),
      waitForSlot: () => this.peers.usesListener(spec) ? null : this.limits.waitForSlot(),
      handle: async (socket) => {
        await this.admit(withDirectReads(socket), listener);
        if (this.connections.size > UNPACED_CONNECTIONS_MAX) {
          await this.scheduler.admit("connection", listener);
        }
      },
      sleep: (ms) => this.sleep(ms),
      warn: (error) => this.acceptFailed.log({ listener: spec.name, error: String(error) }),
    });
  }

  /** Resolves after `ms`, or earlier if the listeners are closed. */
  private sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const end = () => {
        timer.cancel();
        this.sleepers.delete(end);
        resolve();
      };
      const timer = this.options.clock.schedule(ms, end);
      this.sleepers.add(end);
    });
  }

  /**
   * Applies the connection rate limits: the listener's limit delays a connection, and the per-IP
   * limit rejects it.
   */
  private async admit(socket: Socket, listener: OpenListener): Promise<void> {
    const { rates, clock, logger } = this.options;
    const { name, role } = listener.spec;
    const client = withoutMapping(socket.remoteAddr.hostname);
    // Clients must not be able to use up the rates that elections and heartbeats depend on.
    if (role === "controller") return await this.serveWhenSlotFree(socket, client, listener);
    const delayMs = rates.recordAccepted(name, Math.trunc(clock.monotonic()));
    if (delayMs > 0) {
      await this.sleep(delayMs);
      if (!this.listeners.includes(listener)) return socket.close();
    }
    const throttleMs = rates.recordAddress(name, client, Math.trunc(clock.monotonic()));
    if (throttleMs === 0) return await this.serveWhenSlotFree(socket, client, listener);
    logger.debug("connection rejected", {
      reason: "this address exceeded its connection rate quota (connection_creation_rate)",
      client,
      listener: name,
    });
    if (this.limits.freeDescriptors > 0) this.throttled.closeAfter(socket, throttleMs);
    else socket.close();
  }

  private async serveWhenSlotFree(
    socket: Socket,
    host: string,
    listener: OpenListener,
  ): Promise<void> {
    const { spec, spec: { securityProtocol } } = listener;
    const mustAuthenticate = hasTls(securityProtocol) || hasSasl(securityProtocol);
    while (this.listeners.includes(listener)) {
      const isProvisional = this.admission.isProvisional(spec, host);
      // A connection that will be rejected must not evict another.
      const reason = isProvisional ? null : this.limits.rejectionReason(host);
      if (reason !== null) {
        const fields = { reason, client: host, listener: spec.name };
        this.options.logger.info("connection rejected", fields);
        break;
      }
      const slot = isProvisional
        ? this.admission.acquireSlot(spec)
        : this.limits.acquireSlot(mustAuthenticate);
      if (slot === null) return this.serve(socket, host, listener, isProvisional);
      await slot;
    }
    socket.close();
  }

  private restrict(process: RequestProcessor, listener: OpenListener): RequestProcessor {
    if (!this.restricted.has(listener)) return process;
    return (frame, start, end, client) => {
      const request = frame.subarray(start, end);
      const clientId = this.restricted.get(listener);
      const apiKey = (request[0] << 8) | request[1];
      const isAllowed = clientId === undefined ||
        (apiKey === ApiVersions.key && shortClientId(request) === clientId);
      if (!isAllowed) throw new CloseConnectionError("the broker is still starting");
      return process(frame, start, end, client);
    };
  }

  private serve(
    socket: Socket,
    host: string,
    listener: OpenListener,
    isProvisional: boolean,
  ): void {
    const { spec } = listener;
    const { config, security, mayPipeline, noResponseTimes, clock, logger } = this.options;
    const { port } = socket.remoteAddr;
    let isClassified = false;
    const process: RequestProcessor = (frame, start, end, client) => {
      if (!isClassified && client.pendingAuthentication === null) {
        isClassified = true;
        this.admission.classify(connection, frame.subarray(start, end));
      }
      return this.options.process(frame, start, end, client);
    };
    const client = new Client(host, port, spec.name, spec.role);
    client.requestBytesMax = config.number("socket.request.max.bytes");
    const tls = security?.transportOf(socket, client) ?? null;
    const gate = security?.gateOf(client, process) ?? null;
    const connection = new Connection({
      transport: tls ?? tcpTransport(socket),
      client,
      process: this.restrict(gate === null ? process : paceAuthentication(gate, clock), listener),
      inputPool: this.inputPool,
      outputPool: this.outputPool,
      mayPipeline,
      unacknowledged: this.options.unacknowledged,
      paceClosing: this.paceClosing,
      noResponseTimes,
      clock,
      logger,
    });
    client.disconnect = (reason, graceMs) => connection.disconnect(reason, graceMs);
    if (tls !== null || gate !== null) {
      client.pendingAuthentication = (isProvisional ? this.admission : this.limits).unauthenticated
        .add(`${host}:${port}`, spec.name, () => connection.close());
      if (gate === null) tls!.onEstablished?.(() => client.completeAuthentication());
    }
    this.connections.add(connection);
    this.accepted.get(spec.name)!.opened++;
    this.admission.add(connection, isProvisional);
    connection.run().then(() => this.ended(connection));
  }

  private ended(connection: Connection): void {
    this.connections.delete(connection);
    connection.client.pendingAuthentication?.closed();
    this.accepted.get(connection.client.listener)!.ended++;
    this.admission.remove(connection);
    this.onClosed?.(connection);
  }

  private closeIdle(): void {
    const { clock, config } = this.options;
    const now = clock.monotonic();
    const idleMsMax = config.number("connections.max.idle.ms");
    for (const connection of this.connections) {
      const idleMs = now - connection.idleSince(now);
      if (idleMsMax >= 0 && idleMs > idleMsMax) {
        connection.closeWithReason(`idle for ${Math.round(idleMs)} ms (connections.max.idle.ms)`);
      }
    }
    for (const connection of this.slowRequests.find(this.connections, now)) {
      connection.closeWithReason(
        "a slow request holds memory that other connections are waiting for",
      );
    }
    this.limits.unauthenticated.closeExpired();
    this.admission.closeExpired();
    // The first other node may have registered while its listener was waiting for a slot.
    if (this.peers.count > 0) this.limits.wakeWaiters();
    this.inputPool.trim();
    this.outputPool.trim();
  }

  /** Closes the listeners with the given role (default: all) and releases their ports. */
  stopListening(role?: ListenerSpec["role"]): void {
    const isSelected = ({ spec }: OpenListener) => role === undefined || spec.role === role;
    const ended = this.listeners.filter(isSelected);
    this.listeners = this.listeners.filter((listener) => !isSelected(listener));
    for (const { socket } of ended) socket.close();
    this.limits.wakeWaiters();
    for (const end of [...this.sleepers]) end();
    if (this.listeners.length > 0) return;
    this.throttled.closeAll();
    this.idleCheck?.cancel();
  }

  /** Closes the connections with the given role after they have sent their in-flight responses. */
  async drain(role: ListenerSpec["role"]): Promise<void> {
    const open = new Set([...this.connections].filter(({ client }) => client.role === role));
    for (const connection of open) connection.drain();
    const empty = new Promise<void>((resolve) => {
      if (open.size === 0) resolve();
      this.onClosed = (connection) => {
        open.delete(connection);
        if (open.size === 0) resolve();
      };
    });
    await awaitWithTimeout(this.options.clock, DRAIN_MS_MAX, empty);
    for (const connection of open) connection.close();
  }

  /** Closes the connections of producers that are in the middle of a request. */
  closeSendingProducers(reason: string): void {
    for (const connection of this.connections) {
      if (connection.isProducerSending) connection.closeWithReason(reason);
    }
  }

  /** Closes all connections immediately. */
  closeAll(): void {
    for (const connection of this.connections) connection.close();
  }
}
