/** Owns a node's counters and state, and exposes them over HTTP if that is enabled. */
import type { MetadataLoader } from "../../cluster/metadata/metadata_loader.ts";
import type { TieringView } from "../../cluster/tiering/tiering.ts";
import type { BrokerConfig } from "../../config/broker_config.ts";
import type { PeerConnections } from "../../peers/peer_connections.ts";
import type { Problem } from "../../protocol/problems/problem.ts";
import { NodeHttp } from "../http/node_http.ts";
import { EventLoopMonitor } from "./event_loop_monitor.ts";
import { problemsReport } from "./health_problems.ts";
import { MemoryMonitor, systemHeapUsage } from "./memory_monitor.ts";
import { MetadataMonitor } from "./metadata_monitor.ts";
import type { NodeView } from "./node_view.ts";
import { NodeCounters } from "../../broker/metrics/node_counters.ts";
import type { Server } from "../../broker/network/server.ts";
import type { NodeSecurity } from "../node_security.ts";
import { NodeState } from "../../broker/lifecycle/node_state.ts";
import type { Services } from "../../broker/dispatch/services.ts";
import type { NodeServiceHost } from "../service_host.ts";
import type { ServiceRunner } from "../service_process/service_runner.ts";
import { BudgetMonitor } from "./budget_monitor.ts";
import type { Environment } from "../environment.ts";
import type { InternalTopicMonitor } from "../internal_topic_monitor.ts";

/** The node components that monitoring reads. */
export interface MonitoredComponents {
  readonly services: Services;
  /** Connections to the other brokers. */
  readonly brokers: Pick<PeerConnections, "request">;
  readonly server: Server;
  readonly security: NodeSecurity;
  readonly internalTopics: Pick<InternalTopicMonitor, "problems">;
  /** Null without an object store, and until the broker has opened it. */
  readonly tiering: () => TieringView | null;
  readonly mirror: NodeView["mirror"];
  readonly loader: MetadataLoader;
  readonly serviceHost: NodeServiceHost;
  readonly serviceRunner: ServiceRunner;
  readonly memoryBudget: NodeView["memoryBudget"];
  readonly connect: NodeView["connect"];
  /** The number of HTTP connections that the file descriptor budget allows. */
  readonly httpConnections: number;
  /** The hostnames of the advertised listeners. */
  readonly advertisedNames: () => readonly string[];
}

export class Monitoring {
  readonly counts = new NodeCounters();
  readonly state: NodeState;
  private http: NodeHttp | null = null;
  private eventLoop: EventLoopMonitor | null = null;
  private memory: MemoryMonitor | null = null;
  /** Null unless the node is open. A view starts monitors, so a node without HTTP creates it on first use. */
  private view: (() => NodeView) | null = null;

  constructor(private readonly config: BrokerConfig, private readonly environment: Environment) {
    this.state = new NodeState(environment.clock);
  }

  /** The base URL of the main HTTP address, or null. */
  get url(): string | null {
    return this.http?.url ?? null;
  }

  /** Starts the HTTP servers, if any are enabled. Throws `ListenError`. */
  open(components: MonitoredComponents): void {
    const { services, brokers, server, security, loader, serviceHost } = components;
    const { internalTopics, serviceRunner, httpConnections, advertisedNames } = components;
    const { config, state, environment } = this;
    const { files, clock, random, logger, httpAddress = null, mounts = [] } = environment;
    const { logs, scheduler } = services;
    const tables = () =>
      [...logs.all, ...Array.from(logs.futures.all, ({ log }) => log)]
        .map(({ producerState }) => producerState.producers);
    const heap = systemHeapUsage;
    const memory = this.memory = new MemoryMonitor({ tables, heap, scheduler, clock, logger });
    logs.opened.add(({ producerState }) => memory.onLogOpened(producerState.producers));
    const createView = (): NodeView => {
      const eventLoop = this.eventLoop = new EventLoopMonitor(clock);
      const metadata = new MetadataMonitor(services.nodeId, clock);
      services.raft.addListener(metadata);
      loader.onImage((image, changes, before) => metadata.onImage(image, changes, before));
      const client = serviceHost.internalClient("metrics");
      serviceHost.share(client);
      return {
        services,
        brokers,
        client,
        files,
        server,
        security,
        internalTopics,
        serviceRunner,
        connect: components.connect,
        tiering: components.tiering,
        mirror: components.mirror,
        state,
        eventLoop,
        memory,
        memoryBudget: components.memoryBudget,
        budgets: new BudgetMonitor(services.nodeId),
        httpConnectionBudget: () => http.connectionBudget,
        logging: environment.areas,
        metadata,
      };
    };
    let nodeView: NodeView | undefined;
    const view = this.view = () => nodeView ??= createView();
    const http = new NodeHttp({
      config,
      clock,
      random,
      logger,
      advertisedNames,
      view,
      serviceHost,
      serviceRunner,
      mounts,
      defaultAddress: httpAddress,
      connectionsMax: httpConnections,
    });
    this.http = http;
    http.open();
  }

  /** Resolves to null before `open` and after `close`. It needs no HTTP listener. */
  async problems(): Promise<Problem[] | null> {
    const view = this.view?.();
    return view === undefined ? null : await view.services.scheduler.run(problemsReport(view));
  }

  /**
   * Closes the console and the other HTTP services while they can still complete their requests.
   */
  async closeHttpServices(): Promise<void> {
    await this.http?.closeServices();
  }

  async close(): Promise<void> {
    this.view = null;
    this.eventLoop?.stop();
    this.memory?.stop();
    await this.http?.close();
  }

  abandon(): void {
    this.view = null;
    this.eventLoop?.stop();
    this.memory?.stop();
    this.http?.abandon();
  }
}
