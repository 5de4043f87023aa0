/** Connections of this node to the others of its cluster. */
import type { MetadataImage } from "../cluster/image/metadata_image.ts";
import { brokerSilenceMsMax } from "../cluster/replication/replication.ts";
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

/** How long a node that does not answer may keep a connection from coming about, in milliseconds. */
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
  /** Where a controller is reached, as far as the metadata quorum knows. */
  readonly controllerAddress: (id: number) => Address | undefined;
}

export class NodePeers {
  /** To the listeners for controllers, by the ids of voters. */
  readonly controllers: PeerConnections;
  /** To the same, for what brokers ask the active controller: that may take long. */
  readonly activeController: PeerConnections;
  /** To the listeners between brokers, by broker id, as far as the metadata here knows them. */
  readonly brokers: PeerConnections;

  private readonly brokerAddress: (id: number) => Address | undefined;
  /** Those that were opened so and wait for somebody. */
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
      silenceMsMax?: () => number,
    ) => {
      const open = opener(kind, timeoutMs);
      return new PeerConnections({
        clock: environment.clock,
        silenceMsMax,
        connect: (id) => {
          const address = addressOf(id);
          if (address === undefined) return Promise.reject(new Error("its address is not known"));
          return open(address);
        },
      });
    };
    const requestMs = () => config.number("request.timeout.ms");
    const silenceMs = () => brokerSilenceMsMax(config);
    this.controllers = connections(
      "controllers",
      () => config.number("controller.quorum.request.timeout.ms"),
      controllerAddress,
    );
    this.activeController = connections("controllers", requestMs, controllerAddress, silenceMs);
    const listener = interBrokerListener(config);
    this.brokerAddress = (id) =>
      image().brokers.get(id)?.endpoints.find(({ name }) => name === listener);
    this.brokers = connections("brokers", requestMs, this.brokerAddress, silenceMs);
    const connect = opener("brokers", requestMs);
    this.clientConnections = new BrokerConnections({ connect, image, listener });
  }

  /** Opens a dedicated connection to a broker, for requests that must not block the shared one. */
  openBroker(address: Address): Promise<PeerConnection> {
    return this.clientConnections.open(address);
  }

  /** Whether the machine of a broker says that nobody listens at its address. */
  async isRefused(brokerId: number): Promise<boolean> {
    const address = this.brokerAddress(brokerId);
    if (address === undefined) return false;
    const { clock, connect = Deno.connect } = this.options.environment;
    const late = new AbortController();
    const timer = clock.schedule(CONNECT_MS_MAX, () => late.abort());
    try {
      const socket = await connect({
        hostname: address.host,
        port: address.port,
        signal: late.signal,
      });
      socket.close();
      return false;
    } catch (error) {
      return error instanceof Deno.errors.ConnectionRefused;
    } finally {
      timer.cancel();
    }
  }

  /** Follows a change of the brokers: nobody goes on waiting for one that the controller has fenced. */
  onImage({ brokers }: MetadataImage): void {
    this.idle.clear(); // Who is gone does not always say so.
    this.clientConnections.closeFenced();
    this.brokers.leave((id) => brokers.get(id)?.fenced !== false);
  }

  close(): void {
    this.idle.close();
    this.controllers.close();
    this.activeController.close();
    this.brokers.close();
  }
}
