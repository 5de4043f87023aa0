/** This node's connections to the other nodes of the cluster. */
import type { MetadataImage } from "../cluster/image/metadata_image.ts";
import { brokerFailureTimeoutMs } from "../cluster/replication/replication.ts";
import type { BrokerConfig } from "../config/broker_config.ts";
import { toAnyAddress } from "../peers/any_address.ts";
import { ClientConnection } from "../peers/connection.ts";
import { type PeerConnection, PeerConnections } from "../peers/peer_connections.ts";
import { interBrokerListener } from "../broker/network/listeners.ts";
import { nodeClientId } from "../broker/lifecycle/node_client_id.ts";
import type { NodeSecurity } from "./node_security.ts";
import { BrokerConnections } from "./host/broker_connections.ts";
import { IdleConnections } from "./host/idle_connections.ts";
import type { Environment } from "./environment.ts";

/** The timeout for establishing a connection. */
const CONNECT_MS_MAX = 2_000;

interface Address {
  readonly host: string;
  readonly port: number;
}

export interface NodePeersOptions {
  readonly nodeId: number;
  readonly config: BrokerConfig;
  readonly environment: Environment;
  readonly image: () => MetadataImage;
  readonly security: NodeSecurity;
  /** Returns a controller's address, if the metadata quorum knows it. */
  readonly controllerAddress: (id: number) => Address | undefined;
}

export class NodePeers {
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

  private readonly brokerAddress: (id: number) => Address | undefined;
  /** Connections from `openBroker` that are available for reuse. */
  readonly idle = new IdleConnections();
  private readonly clientConnections: BrokerConnections;

  constructor(private readonly options: NodePeersOptions) {
    const { nodeId, config, environment, image, security, controllerAddress } = options;
    const anyAddress = toAnyAddress(environment.connect ?? Deno.connect);
    const opener = (kind: "brokers" | "controllers", timeoutMs: () => number) => {
      const connect = security.peers.connectTo(kind, anyAddress);
      return ({ host, port }: Address) =>
        ClientConnection.connect({
          host,
          port,
          clientId: nodeClientId(nodeId),
          requestTimeoutMs: timeoutMs(),
          connectTimeoutMs: CONNECT_MS_MAX,
          clock: environment.clock,
          connect,
        });
    };
    const connections = (
      kind: "brokers" | "controllers",
      timeoutMs: () => number,
      addressOf: (id: number) => Address | undefined,
      readTimeoutMs?: () => number,
    ) => {
      const open = opener(kind, timeoutMs);
      return new PeerConnections({
        clock: environment.clock,
        readTimeoutMs,
        connect: (id) => {
          const address = addressOf(id);
          if (address === undefined) return Promise.reject(new Error("its address is unknown"));
          return open(address);
        },
      });
    };
    const requestMs = () => config.number("request.timeout.ms");
    const unresponsiveMs = () => brokerFailureTimeoutMs(config);
    this.controllers = connections(
      "controllers",
      () => config.number("controller.quorum.request.timeout.ms"),
      controllerAddress,
    );
    this.activeController = connections(
      "controllers",
      requestMs,
      controllerAddress,
      unresponsiveMs,
    );
    const listener = interBrokerListener(config);
    this.brokerAddress = (id) =>
      image().brokers.get(id)?.endpoints.find(({ name }) => name === listener);
    this.brokers = connections("brokers", requestMs, this.brokerAddress, unresponsiveMs);
    const connect = opener("brokers", requestMs);
    this.clientConnections = new BrokerConnections({ connect, image, listener });
  }

  /** Opens a dedicated connection to a broker, for requests that must not block the shared one. */
  openBroker(address: Address): Promise<PeerConnection> {
    return this.clientConnections.open(address);
  }

  /** Whether a connection to the broker is refused, which shows that its process is not running. */
  async isConnectionRefused(brokerId: number): Promise<boolean> {
    const address = this.brokerAddress(brokerId);
    if (address === undefined) return false;
    const { clock, connect = Deno.connect } = this.options.environment;
    const deadline = new AbortController();
    const timer = clock.schedule(CONNECT_MS_MAX, () => deadline.abort());
    try {
      const socket = await connect({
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
    this.idle.clear(); // A dead broker does not always close its connections.
    this.clientConnections.closeFenced();
    this.brokers.disconnect((id) => brokers.get(id)?.fenced !== false);
  }

  close(): void {
    this.idle.close();
    this.controllers.close();
    this.activeController.close();
    this.brokers.close();
  }
}
