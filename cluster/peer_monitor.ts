/** Connects to the other nodes, and keeps a health record of each up to date. A single node never loads it. */
import type { BrokerConfig } from "../config/broker_config.ts";
import { backoffMs } from "../lib/async/backoff.ts";
import type { Clock, Timer } from "../lib/async/clock.ts";
import { aboutEvery } from "../lib/async/periodic.ts";
import type { Scheduler } from "../lib/async/scheduler.ts";
import type { LogOutput } from "../lib/logging/log_output.ts";
import { hostAddresses } from "../lib/net/host_addresses.ts";
import type { Connect, Socket } from "../lib/net/sockets.ts";
import { CpuThrottling } from "../lib/os/cpu_throttling.ts";
import { toAnyAddress } from "../peers/any_address.ts";
import { ClientConnection } from "../peers/connection.ts";
import { HostCache } from "../peers/host_cache.ts";
import {
  LASTING_MS,
  type ListenerHealth,
  type ObservedProblem,
  type PeerAddress,
  PeerHealth,
  type PeerKind,
} from "../peers/peer_health.ts";

const CHECK_INTERVAL_MS = 1_000;

/** A listener is probed after this time without a response, so that a fault shows before a failover needs the link. */
const IDLE_MS_MAX = 5_000;

const LOOKUP_INTERVAL_MS = 10_000;

/** Earlier releases accepted and ignored any setup timeout, and used this one. */
const SETUP_TIMEOUT_MS_MIN = 2_000;

const LOG_MESSAGES: Readonly<Record<ObservedProblem["kind"], string>> = {
  unreachable: "cannot reach another node",
  dns: "DNS lookups are slow or failing; using the last known addresses",
  throttled: "a CPU limit is throttling this node",
};

/** A bootstrap server has a negative placeholder ID. Its health record is used only for the backoff. */
const isBootstrapServer = (id: number): boolean => id < 0;

/** One listener of a node. */
export interface PeerListener {
  readonly id: number;
  readonly kind: PeerKind;
  readonly address: PeerAddress;
}

export interface PeerMonitorOptions {
  readonly nodeId: number;
  readonly clientId: string;
  readonly config: BrokerConfig;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly logger: LogOutput;
  readonly connect: Connect;
  readonly resolve?: (host: string) => Promise<string[]>;
  /** Adds TLS and authentication. */
  readonly secure: (kind: PeerKind, connect: Connect) => Connect;
  /** The listeners that this node should be able to reach. Only their faults are reported. */
  readonly expected: () => readonly PeerListener[];
  /** Sends a request on a pooled connection, which records the outcome. */
  readonly probe: (listener: PeerListener) => Promise<unknown>;
  /** Whether the node runs in real time, so that the process's CPU limit affects it. */
  readonly isRealTime: boolean;
}

export class PeerMonitor {
  /** Opens a plain connection, to the cached addresses if DNS is slow. */
  readonly connectSocket: Connect;
  private readonly hosts: HostCache;
  /** A socket's remote address can differ from this one, for example behind an eBPF load balancer. */
  private readonly dialed = new WeakMap<Socket, string>();
  private readonly peers = new Map<number, PeerHealth>();
  private readonly probed = new WeakSet<ListenerHealth>();
  private logged = new Map<string, ObservedProblem>();
  readonly cpu = new CpuThrottling();
  private readonly stopping = new AbortController();
  private readonly timer: Timer;

  constructor(private readonly options: PeerMonitorOptions) {
    const { connect, clock, scheduler, resolve = hostAddresses } = options;
    this.hosts = new HostCache(resolve, clock, scheduler);
    const dial: Connect = async (to) => {
      const socket = await connect(to);
      this.dialed.set(socket, to.hostname);
      return socket;
    };
    this.connectSocket = toAnyAddress(dial, clock, (host) => this.hosts.addresses(host));
    this.timer = aboutEvery(clock, CHECK_INTERVAL_MS, () => this.check());
  }

  healthOf({ id, kind, address }: PeerListener): ListenerHealth {
    const { peers, hosts, options: { clock } } = this;
    if (!peers.has(id)) peers.set(id, new PeerHealth(id, hosts, clock));
    return peers.get(id)!.listener(kind, address);
  }

  brokerHealth(id: number): ListenerHealth | undefined {
    return this.peers.get(id)?.listeners.get("brokers");
  }

  /** Returns the brokers that have not responded since a request to them failed. */
  unresponsiveBrokers(): number[] {
    return [...this.peers.keys()].filter((id) => this.brokerHealth(id)?.isUnresponsive);
  }

  problems(): ObservedProblem[] {
    const peers = [...this.peers].filter(([id]) => !isBootstrapServer(id));
    return [...this.cpuProblems(), ...peers.flatMap(([, peer]) => peer.problems())];
  }

  /** A node reports its own CPU throttling, because each pause is too short for its peers to notice. */
  private cpuProblems(): ObservedProblem[] {
    if (this.cpu.current === null) return [];
    const { cores, ratio, sinceMs } = this.cpu.current;
    const durationMs = Math.round(this.options.clock.monotonic() - sinceMs);
    if (durationMs < LASTING_MS) return [];
    const error = `it reaches its limit of ${cores} cores ${Math.round(100 * ratio)}% of the time`;
    return [{ peer: this.options.nodeId, kind: "throttled", address: null, error, durationMs }];
  }

  /** As in Kafka, the setup timeout doubles after each failure (KIP-601). Throws `ConnectionError`. */
  async connect(listener: PeerListener, requestTimeoutMs?: number): Promise<ClientConnection> {
    const { clientId, config, clock, secure } = this.options;
    const { kind, address: { host, port } } = listener;
    const health = this.healthOf(listener);
    const { successfulConnects } = health;
    const connectTimeoutMs = backoffMs(
      health.failedConnects,
      Math.max(config.number("socket.connection.setup.timeout.ms"), SETUP_TIMEOUT_MS_MIN),
      Math.max(config.number("socket.connection.setup.timeout.max.ms"), SETUP_TIMEOUT_MS_MIN),
    );
    let address = host;
    const connect = secure(kind, async (to) => {
      const socket = await this.connectSocket(to);
      address = this.dialed.get(socket)!;
      return socket;
    });
    const limits = { requestTimeoutMs, connectTimeoutMs, signal: this.stopping.signal };
    try {
      const opened = await ClientConnection.connect({
        host,
        port,
        clientId,
        clock,
        connect,
        ...limits,
      });
      health.onConnected();
      this.hosts.confirm(host, address, opened);
      return opened;
    } catch (error) {
      // The timeout of an old attempt says nothing about a listener that has since accepted another.
      if (health.successfulConnects === successfulConnects) health.onConnectFailed(error as Error);
      throw error;
    }
  }

  private check(): void {
    const { clock, expected } = this.options;
    const current = new Map(expected().map((listener) => [this.healthOf(listener), listener]));
    for (const [id, { listeners }] of this.peers) {
      if (isBootstrapServer(id)) continue;
      for (const [kind, health] of listeners) if (!current.has(health)) listeners.delete(kind);
      if (listeners.size === 0) this.peers.delete(id);
    }
    for (const [health, listener] of current) {
      const { host } = listener.address;
      this.hosts.refresh(host, this.hosts.failureOf(host) ? CHECK_INTERVAL_MS : LOOKUP_INTERVAL_MS);
      const isIdle = clock.monotonic() - health.lastResponseMs >= IDLE_MS_MAX;
      const isDue = isIdle || health.failure !== null || health.isUnresponsive;
      if (isDue && !this.probed.has(health)) void this.probe(listener, health);
    }
    if (this.options.isRealTime) this.cpu.sample(clock.monotonic());
    this.logChanges();
  }

  private async probe(listener: PeerListener, health: ListenerHealth): Promise<void> {
    this.probed.add(health);
    try {
      await this.options.probe(listener);
      // An established connection has responded, so only a new one shows whether the fault has ended.
      if (health.failedConnects > 0) (await this.connect(listener)).close();
    } catch (error) {
      this.options.logger.debug("failed to probe a node", {
        node: listener.id,
        error: String(error),
      });
    } finally {
      this.probed.delete(health);
    }
  }

  /** Logs the problems that have started or ended. The rate is bounded, because a problem must last to be reported. */
  private logChanges(): void {
    const { logged, options: { logger } } = this;
    const keyOf = ({ peer, kind, address }: ObservedProblem) => `${peer} ${kind} ${address}`;
    this.logged = new Map(this.problems().map((problem) => [keyOf(problem), problem]));
    for (const [key, { peer, kind, address, error }] of this.logged) {
      if (!logged.has(key)) logger.warn(LOG_MESSAGES[kind], { peer, address, error });
    }
    for (const [key, { peer, kind, address, durationMs }] of logged) {
      if (this.logged.has(key)) continue;
      logger.info("a problem with another node is no longer reported", {
        peer,
        kind,
        address,
        durationMs,
      });
    }
  }

  stop(): void {
    this.timer.cancel();
    this.stopping.abort(new Error("this node is shutting down"));
  }
}
