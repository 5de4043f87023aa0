/** The node's implementation of `ServiceHost`. */
import { ClusterClient } from "../client/cluster.ts";
import {
  configResourceOf,
  ConfigResourceType,
  type TopicImage,
} from "../cluster/image/metadata_image.ts";
import type { BrokerConfig } from "../config/broker_config.ts";
import type { Clock } from "../lib/async/clock.ts";
import { javaAddress } from "../lib/net/ip_address.ts";
import type { LogOutput } from "../lib/logging/log_output.ts";
import type { Pacer } from "../lib/async/pacer.ts";
import { KafkaError } from "../protocol/errors.ts";
import { AclOperation, ResourceType } from "../security/acl.ts";
import { ANONYMOUS } from "../security/principal.ts";
import { Revocations } from "../security/revocations.ts";
import { Client } from "../broker/network/client.ts";
import type { RequestProcessor } from "../broker/network/connection.ts";
import { HttpAudit } from "./audit/http_audit.ts";
import type { Services } from "../broker/dispatch/services.ts";
import { type Caller, revocationError } from "../services/host/caller.ts";
import { FetchGuard } from "./host/fetch_guard.ts";
import type { ReportCollector } from "./host/report_collector.ts";
import { LocalConnection } from "./host/local_connection.ts";
import { RemoteConnection } from "./host/remote_connection.ts";
import { RoleConnection } from "./host/role_connection.ts";
import type { NodePeers } from "./node_peers.ts";
import type { ServiceHost } from "../services/host.ts";

interface Address {
  readonly host: string;
  readonly port: number;
}

export interface ServiceHostOptions {
  readonly services: Services;
  readonly process: RequestProcessor;
  readonly peers: Pick<NodePeers, "openBroker" | "idle">;
  /** The listener whose endpoints in-process clients use, normally the inter-broker listener. */
  readonly listener: string;
}

/** The placeholder bootstrap address of in-process clients, which refers to this node. */
const LOCAL_ADDRESS: Address = { host: "localhost", port: 0 };

export class NodeServiceHost implements ServiceHost {
  /** Null unless HTTP is enabled. */
  reportCollector: ReportCollector | null = null;
  private readonly shared: { close(): void }[] = [];
  private readonly revocations: Revocations;

  constructor(private readonly options: ServiceHostOptions) {
    this.revocations = new Revocations(options.services.clock);
  }

  get reports(): ReportCollector {
    return this.reportCollector!;
  }

  get nodeId(): number {
    return this.options.services.nodeId;
  }

  get clusterId(): string {
    return this.options.services.clusterId;
  }

  get config(): BrokerConfig {
    return this.options.services.config;
  }

  get clock(): Clock {
    return this.options.services.clock;
  }

  get pacer(): Pacer {
    return this.options.services.pacer;
  }

  get logger(): LogOutput {
    return this.options.services.logger;
  }

  get recordsWritten(): number {
    return this.options.services.counts.topics.total.value("records");
  }

  get topics(): ReadonlyMap<string, TopicImage> {
    return this.options.services.image.topicsByName;
  }

  isIsolatedLeader(topic: string, partition: number): boolean {
    return this.options.services.replicas.isIsolatedLeader(topic, partition);
  }

  get topicsWithConfigs(): string[] {
    return [...this.options.services.image.configs.keys()].map(configResourceOf)
      .filter(({ type }) => type === ConfigResourceType.TOPIC).map(({ name }) => name);
  }

  describeFilter({ principal, host }: Caller, type: "TOPIC" | "GROUP"): (name: string) => boolean {
    const { authorizer } = this.options.services;
    if (authorizer === null) return () => true;
    const permissions = authorizer.permissionsOf(principal, javaAddress(host));
    return (name) => permissions.permits(AclOperation.DESCRIBE, ResourceType[type], name);
  }

  requireAccess(caller: Caller, topic: string | null = null): void {
    const error = this.accessError(caller, topic);
    if (error !== null) throw error;
  }

  watchAccess(
    caller: Caller,
    topic: string | null,
    onEnd: (error: KafkaError) => void,
  ): () => void {
    return this.revocations.watch(() => this.accessError(caller, topic), onEnd);
  }

  private accessError(caller: Caller, topic: string | null): KafkaError | null {
    const { authorizer } = this.options.services;
    const revoked = revocationError(caller);
    if (revoked !== null || topic === null || authorizer === null) return revoked;
    const permissions = authorizer.permissionsOf(caller.principal, javaAddress(caller.host));
    if (permissions.permits(AclOperation.READ, ResourceType.TOPIC, topic)) return null;
    this.auditOf(caller).denied("Fetch", { operation: "READ", resource: `Topic:${topic}` });
    return new KafkaError("TOPIC_AUTHORIZATION_FAILED", `Not authorized to read topic ${topic}`);
  }

  clientOf(caller: Caller, { appliesMasks = false } = {}): ClusterClient {
    return this.open(
      () => {
        const client = new Client(caller.host, caller.port, this.options.listener, "broker");
        client.identify(caller.principal);
        client.clientId = caller.clientId;
        return client;
      },
      caller,
      appliesMasks,
    );
  }

  auditOf(caller: Caller): HttpAudit {
    return new HttpAudit(this.options.services, caller);
  }

  internalClient(clientId: string): ClusterClient {
    return this.open(() => {
      const client = new Client("127.0.0.1", 0, this.options.listener, "broker");
      client.identify(ANONYMOUS);
      client.isNode = true;
      client.clientId = clientId;
      return client;
    }, null);
  }

  share(shared: { close(): void }): void {
    this.shared.push(shared);
  }

  close(): void {
    this.revocations.close();
    for (const each of this.shared.splice(0)) each.close();
  }

  private open(client: () => Client, caller: Caller | null, appliesMasks = false): ClusterClient {
    const { services, process, peers } = this.options;
    const { clock } = services;
    return new ClusterClient({
      bootstrapServers: `${LOCAL_ADDRESS.host}:${LOCAL_ADDRESS.port}`,
      clock,
      open: async (address) => {
        const connection = this.isLocal(address)
          ? new LocalConnection({ process, client, clock })
          : new RemoteConnection({
            connection: peers.idle.take(address) ?? await peers.openBroker(address),
            release: (connection) => peers.idle.release(address, connection),
            client,
            services,
          });
        if (caller === null) return connection;
        const guarded = new FetchGuard(connection, { services, caller, appliesMasks });
        return new RoleConnection(guarded, caller, (api) => this.auditOf(caller).roleDenied(api));
      },
    });
  }

  private isLocal({ host, port }: Address): boolean {
    if (port === LOCAL_ADDRESS.port) return true;
    const { services: { image, nodeId }, listener } = this.options;
    const endpoint = image.brokers.get(nodeId)?.endpoints.find(({ name }) => name === listener);
    return endpoint?.host === host && endpoint.port === port;
  }
}
