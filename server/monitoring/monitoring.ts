/** What a node counts of itself, and shows by HTTP where that is asked for. */
import type { MetadataLoader } from "../../cluster/metadata/metadata_loader.ts";
import type { BrokerConfig } from "../../config/broker_config.ts";
import type { PeerConnections } from "../../peers/peer_connections.ts";
import { NodeHttp } from "../http/node_http.ts";
import { EventLoopWatch } from "./event_loop_monitor.ts";
import { MetadataWatch } from "./metadata_monitor.ts";
import { NodeCounts } from "../../broker/metrics/node_counters.ts";
import type { Server } from "../../broker/network/server.ts";
import type { NodeSecurity } from "../node_security.ts";
import { NodeState } from "../../broker/lifecycle/node_state.ts";
import type { Services } from "../../broker/dispatch/services.ts";
import type { NodeServiceHost } from "../service_host.ts";
import type { Environment } from "../environment.ts";
import type { InternalTopicMonitor } from "../internal_topic_monitor.ts";

/** The parts of a node that are looked at. */
export interface Observed {
  readonly services: Services;
  /** Connections to the other brokers. */
  readonly brokers: Pick<PeerConnections, "ask">;
  readonly server: Server;
  readonly security: NodeSecurity;
  readonly internalTopics: Pick<InternalTopicMonitor, "problems">;
  readonly loader: MetadataLoader;
  readonly surface: NodeServiceHost;
  /** For how many HTTP connections the process has descriptors. */
  readonly httpConnections: number;
  /** The names that clients are given for this node. */
  readonly advertisedNames: () => readonly string[];
}

export class Observation {
  readonly counts = new NodeCounts();
  readonly state: NodeState;
  private http: NodeHttp | null = null;
  private eventLoop: EventLoopWatch | null = null;

  constructor(private readonly config: BrokerConfig, private readonly environment: Environment) {
    this.state = new NodeState(environment.clock);
  }

  /** Where HTTP is served, or null. */
  get url(): string | null {
    return this.http?.url ?? null;
  }

  /** Serves HTTP, if it is to be. Throws `ListenError`. */
  open(observed: Observed): void {
    const { services, brokers, server, security, loader, surface } = observed;
    const { internalTopics, httpConnections, advertisedNames } = observed;
    const { config, state, environment } = this;
    const { files, clock, random, logger, httpAddress = null, mounts = [] } = environment;
    const view = () => {
      const eventLoop = this.eventLoop = new EventLoopWatch(clock);
      const metadata = new MetadataWatch(services.nodeId, clock);
      services.raft.addListener(metadata);
      loader.onImage((image, changes, before) => metadata.followImage(image, changes, before));
      return {
        services,
        brokers,
        files,
        server,
        security,
        internalTopics,
        state,
        eventLoop,
        metadata,
      };
    };
    const http = new NodeHttp({
      config,
      clock,
      random,
      logger,
      advertisedNames,
      view,
      surface,
      mounts,
      defaultAddress: httpAddress,
      connectionsMax: httpConnections,
    });
    this.http = http;
    http.open();
  }

  /** Ends the console and its like, while they can still do what they are asked. */
  async closeMounts(): Promise<void> {
    await this.http?.closeMounts();
  }

  async close(): Promise<void> {
    this.eventLoop?.stop();
    await this.http?.close();
  }

  abandon(): void {
    this.eventLoop?.stop();
    this.http?.abandon();
  }
}
