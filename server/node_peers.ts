/** This node's connections to the other nodes of the cluster. */
import { isActive, type MetadataImage } from "../cluster/image/metadata_image.ts";
import { brokerFailureTimeoutMs } from "../cluster/replication/replication.ts";
import type { BrokerLinks } from "../cluster/slow_broker/wait_reporter.ts";
import type { BrokerConfig } from "../config/broker_config.ts";
import { systemClock } from "../lib/async/clock.ts";
import type { Scheduler } from "../lib/async/scheduler.ts";
import { connectWithDirectReads } from "../lib/net/direct_reads.ts";
import { hostPort } from "../lib/net/ip_address.ts";
import { LazyModule } from "../lib/os/lazy_module.ts";
import { ConnectionError } from "../peers/connection_error.ts";
import {
  type PeerConnection,
  PeerConnections,
  type PeerConnectionsOptions,
} from "../peers/peer_connections.ts";
import type { PeerAddress, PeerKind } from "../peers/peer_health.ts";
import { Fetch } from "../protocol/messages/01_fetch.ts";
import { ApiVersions } from "../protocol/messages/18_api_versions.ts";
import type { PeerProblem } from "../protocol/node_report.ts";
import type { SlowBroker } from "../protocol/wait_report.ts";
import type { RaftNode } from "../raft/raft_node.ts";
import { interBrokerListener } from "../broker/network/listeners.ts";
import { nodeClientId } from "../broker/lifecycle/node_client_id.ts";
import type { NodeSecurity } from "./node_security.ts";
import type { PeerListener, PeerMonitor } from "../cluster/peer_monitor.ts";
import { BrokerConnections } from "./host/broker_connections.ts";
import { IdleConnections } from "./host/idle_connections.ts";
import type { Environment } from "./environment.ts";

export const peerMonitorModule = new LazyModule(() => import("../cluster/peer_monitor.ts"));

/** A later refusal is of no use, because the failure detector has then fenced the broker. */
const REFUSAL_MS_MAX = 2_000;

const CONNECT_WAIT_MS = 2_000;

/**
 * A client may be waiting, and should get a retriable error early in case this node is isolated. Fetches and probes wait
 * for the connection, because their failure counts against the other node.
 */
const connectWaitMs = (apiKey: number): number | undefined =>
  apiKey === Fetch.key || apiKey === ApiVersions.key ? undefined : CONNECT_WAIT_MS;

export interface NodePeersOptions {
  readonly nodeId: number;
  readonly config: BrokerConfig;
  readonly environment: Environment;
  readonly image: () => MetadataImage;
  readonly security: NodeSecurity;
  readonly scheduler: Scheduler;
  readonly raft: () => Pick<RaftNode, "addressOf" | "voters">;
  readonly slowBroker: () => SlowBroker | null;
  readonly isBypassed: (brokerId: number) => boolean;
}

export class NodePeers implements BrokerLinks {
  /** Connections to the controller listeners for Raft requests, by voter ID. */
  readonly controllers: PeerConnections;
  /**
   * Separate connections for broker requests to the active controller, which may take a long time.
   */
  readonly activeController: PeerConnections;
  /**
   * Connections to the inter-broker listeners, by broker ID. The addresses come from the local
   * metadata.
   */
  readonly brokers: PeerConnections;

  /** Connections from `openBroker` that are available for reuse. */
  readonly idle = new IdleConnections();
  private readonly clientConnections: BrokerConnections;
  private readonly brokerListener: string;
  /** Null until this node first connects to another. */
  private monitor: PeerMonitor | null = null;
  private isClosed = false;

  constructor(private readonly options: NodePeersOptions) {
    const { config, image } = options;
    const requestMs = () => config.number("request.timeout.ms");
    const raftRequestMs = () => config.number("controller.quorum.request.timeout.ms");
    const readTimeoutMs = () => brokerFailureTimeoutMs(config);
    const listener = this.brokerListener = interBrokerListener(config);
    // A member that is searching for the leader must not wait for one unreachable voter.
    this.controllers = this.pool("controllers", raftRequestMs, { connectWaitMs: raftRequestMs });
    this.activeController = this.pool("controllers", requestMs, { readTimeoutMs });
    this.brokers = this.pool("brokers", requestMs, { readTimeoutMs, connectWaitMs });
    const connect = (id: number) => this.connect("brokers", id, requestMs());
    this.clientConnections = new BrokerConnections({
      connect,
      image,
      listener,
      isBypassed: options.isBypassed,
    });
  }

  private pool(
    kind: PeerKind,
    requestTimeoutMs: () => number,
    timeouts: Pick<PeerConnectionsOptions, "connectWaitMs" | "readTimeoutMs">,
  ): PeerConnections {
    return new PeerConnections({
      ...timeouts,
      clock: this.options.environment.clock,
      connect: (id) => this.connect(kind, id, requestTimeoutMs()),
      addressOf: (id) => {
        const address = this.listenerOf(kind, id)?.address;
        return address && hostPort(address.host, address.port);
      },
      healthOf: (id) => {
        const listener = this.listenerOf(kind, id);
        return listener && this.monitor?.healthOf(listener);
      },
    });
  }

  private listenerOf(kind: PeerKind, id: number): PeerListener | undefined {
    const { raft, image } = this.options;
    const address = kind === "controllers"
      ? raft().addressOf(id)
      : image().brokers.get(id)?.endpoints.find(({ name }) => name === this.brokerListener);
    return address && { id, kind, address };
  }

  private async connect(kind: PeerKind, id: number, requestMs: number): Promise<PeerConnection> {
    const listener = this.listenerOf(kind, id);
    if (listener === undefined) throw new ConnectionError("its address is unknown");
    return await (await this.startMonitor()).connect(listener, requestMs);
  }

  private async startMonitor(): Promise<PeerMonitor> {
    const { PeerMonitor } = await peerMonitorModule.load();
    if (this.isClosed) throw new ConnectionError("this node is shutting down");
    const { nodeId, config, scheduler, security, environment } = this.options;
    const { clock, areas, resolve, connect = connectWithDirectReads } = environment;
    return this.monitor ??= new PeerMonitor({
      nodeId,
      clientId: nodeClientId(nodeId),
      config,
      clock,
      scheduler,
      logger: areas.of("network"),
      connect,
      resolve,
      secure: (kind, plain) => security.peers.connectTo(kind, plain),
      expected: () => this.expectedListeners(),
      probe: ({ kind, id }) => this[kind].request(id, ApiVersions, {}),
      isRealTime: clock === systemClock,
    });
  }

  /** A dedicated controller probes the brokers only to detect their failures sooner, so it does not need access to them. */
  private expectedListeners(): PeerListener[] {
    const { nodeId, raft, image } = this.options;
    const brokers = image().brokers.has(nodeId) ? [...image().brokers.values()] : [];
    return [
      ...raft().voters.flatMap(({ id }) => this.listenerOf("controllers", id) ?? []),
      ...brokers.flatMap(({ id, fenced }) => fenced ? [] : this.listenerOf("brokers", id) ?? []),
    ].filter(({ id }) => id !== nodeId);
  }

  /** The lasting faults between this node and others. */
  problems(): PeerProblem[] {
    return [...this.monitor?.problems() ?? [], ...this.slowBrokerProblems()];
  }

  /** A broker that is fenced or unreachable is reported as such. */
  private slowBrokerProblems(): PeerProblem[] {
    const slow = this.options.slowBroker();
    if (slow === null || slow.hasBrokenLink || !isActive(this.options.image(), slow.id)) return [];
    const { id: peer, why: error, durationMs, isDemoted } = slow;
    return [{ peer, kind: "slow", address: null, error, durationMs, isDemoted }];
  }

  unreachableBrokers(): number[] {
    const image = this.options.image();
    return this.monitor?.unresponsiveBrokers().filter((id) => isActive(image, id)) ?? [];
  }

  /** Returns when a broker last responded, on the monotonic clock. Even an idle one is probed every few seconds. */
  lastResponseMs(brokerId: number): number {
    if (brokerId === this.options.nodeId) return this.options.environment.clock.monotonic();
    return this.monitor?.brokerHealth(brokerId)?.lastResponseMs ?? -Infinity;
  }

  roundTripMs(brokerId: number): number {
    return this.monitor?.brokerHealth(brokerId)?.roundTripMs ?? 0;
  }

  coreShare(): number {
    return this.monitor?.cpu.coreShare ?? 1;
  }

  /** Opens a dedicated connection to a broker, for requests that must not block the shared one. */
  openBroker(address: PeerAddress): Promise<PeerConnection> {
    return this.clientConnections.open(address);
  }

  /** Whether a connection to the broker is refused, which shows that its process is not running. */
  async isConnectionRefused(brokerId: number): Promise<boolean> {
    const address = this.listenerOf("brokers", brokerId)?.address;
    if (address === undefined) return false;
    const { clock } = this.options.environment;
    const deadline = new AbortController();
    const timer = clock.schedule(REFUSAL_MS_MAX, () => deadline.abort());
    try {
      const socket = await (await this.startMonitor()).connectSocket({
        hostname: address.host,
        port: address.port,
        signal: deadline.signal,
      });
      socket.close();
      return false;
    } catch (error) {
      return error instanceof Deno.errors.ConnectionRefused;
    } finally {
      timer.cancel();
    }
  }

  /** Handles changed broker registrations. Requests to a fenced broker fail instead of waiting. */
  onImage({ brokers }: MetadataImage): void {
    this.disconnect((id) => brokers.get(id)?.fenced !== false);
  }

  /** Fails the requests to an unresponsive broker, so that they are retried on its successors. */
  onBypassed(brokerId: number): void {
    this.disconnect((id) => id === brokerId);
  }

  private disconnect(hasFailed: (brokerId: number) => boolean): void {
    this.idle.clear(); // A dead broker does not always close its connections.
    this.clientConnections.closeFailed();
    this.brokers.disconnect(hasFailed);
  }

  close(): void {
    this.isClosed = true;
    this.monitor?.stop();
    this.idle.close();
    this.controllers.close();
    this.activeController.close();
    this.brokers.close();
  }
}
