/**
 * The node's implementation of `ServiceHost`, which enforces roles, ACLs and masking. The service
 * process calls it through `service_process/node/session.ts`.
 */
import { type Address, ClusterClient } from "../client/cluster.ts";
import {
  configResourceOf,
  ConfigResourceType,
  type TopicImage,
} from "../cluster/image/metadata_image.ts";
import type { BrokerConfig } from "../config/broker_config.ts";
import type { Clock } from "../lib/async/clock.ts";
import { javaAddress } from "../lib/net/ip_address.ts";
import type { LogOutput } from "../lib/logging/log_output.ts";
import type { Scheduler } from "../lib/async/scheduler.ts";
import type { Steps } from "../lib/async/steps.ts";
import { LazyModule } from "../lib/os/lazy_module.ts";
import { KafkaError } from "../protocol/errors.ts";
import { AclOperation, ResourceType } from "../security/acl.ts";
import type { ClientPermissions } from "../security/authorizer.ts";
import { ANONYMOUS } from "../security/principal.ts";
import { Revocations } from "../security/revocations.ts";
import { Client, TAKHIN_SOFTWARE } from "../broker/network/client.ts";
import type { RequestProcessor } from "../broker/network/connection.ts";
import { HttpAudit } from "./audit/http_audit.ts";
import type { Services } from "../broker/dispatch/services.ts";
import { maskSourcesOf } from "../cluster/image/mask_sources.ts";
import type { MaskSources } from "../config/topic/mask_sources.ts";
import { type Caller, revocationError } from "../services/host/caller.ts";
import type { CallerGuard } from "./host/caller_guard.ts";
import type { ConnectorAccess } from "./host/connect_guard.ts";
import { describeFilter, permits } from "./host/describe_filter.ts";
import type { FrameConnection } from "./host/frame_connection.ts";
import { LOCAL_BOOTSTRAP, LOCAL_PORT } from "./host/local_address.ts";
import type { ReportCollector } from "./host/report_collector.ts";
import { LocalConnection } from "./host/local_connection.ts";
import { RemoteConnection } from "./host/remote_connection.ts";
import type { PeerConnection } from "../peers/peer_connections.ts";
import type { NodePeers } from "./node_peers.ts";
import type {
  ConnectHost,
  IsolatedLeaders,
  RetainedCaller,
  ServiceHost,
} from "../services/host.ts";

/** Loaded for the first caller or child process. */
export const callersModule = new LazyModule(() => import("./host/callers_module.ts"));

/** The identity of a connection: a caller, or the node itself. */
type Identity =
  | {
    readonly caller: Caller;
    readonly appliesMasks: boolean;
    readonly connector?: ConnectorAccess;
  }
  | { readonly clientId: string };

export interface ServiceHostOptions {
  readonly services: Services;
  readonly process: RequestProcessor;
  readonly peers: Pick<NodePeers, "openBroker" | "idle">;
  /** The listener whose endpoints in-process clients use, normally the inter-broker listener. */
  readonly listener: string;
  readonly connect: () => ConnectHost;
}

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

  get connect(): ConnectHost {
    return this.options.connect();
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

  get scheduler(): Scheduler {
    return this.options.services.scheduler;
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

  hasUser(name: string): Promise<boolean> {
    return Promise.resolve(this.options.services.hasUser(name));
  }

  async isolatedLeaders(): Promise<IsolatedLeaders> {
    return await this.scheduler.run(this.findIsolatedLeaders());
  }

  private *findIsolatedLeaders(): Steps<IsolatedLeaders> {
    const { replicas } = this.options.services;
    const isolated = new Map<string, Set<number>>();
    for (const { name, partitions } of this.topics.values()) {
      const found = new Set(partitions.keys().filter((id) => replicas.isIsolatedLeader(name, id)));
      if (found.size > 0) isolated.set(name, found);
      yield;
    }
    return isolated;
  }

  get maskSources(): MaskSources {
    return maskSourcesOf(this.options.services.image);
  }

  get topicsWithConfigs(): string[] {
    return [...this.options.services.image.configs.keys()].map(configResourceOf)
      .filter(({ type }) => type === ConfigResourceType.TOPIC).map(({ name }) => name);
  }

  permits(...args: Parameters<ServiceHost["permits"]>): boolean {
    return permits(this.options.services.authorizer, ...args);
  }

  describeFilter(caller: Caller, type: "TOPIC" | "GROUP"): (name: string) => boolean {
    return describeFilter(this.options.services.authorizer, caller, type);
  }

  requireAccess(caller: Caller, topic: string | null = null): Promise<void> {
    const error = this.accessError(caller, topic);
    return error === null ? Promise.resolve() : Promise.reject(error);
  }

  retain(caller: Caller): RetainedCaller {
    let current = caller;
    const revocation = () => current.revocation?.() ?? null;
    return {
      caller: { ...caller, revocation },
      isRevoked: () => revocation() !== null,
      renew: (next) => {
        current = next;
      },
      release() {},
    };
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
    return this.createClient({ caller, appliesMasks });
  }

  auditOf(caller: Omit<Caller, "revocation">): HttpAudit {
    return new HttpAudit(this.options.services, caller);
  }

  internalClient(clientId: string): ClusterClient {
    return this.createClient({ clientId });
  }

  /**
   * Returns a connection for a client in a child process. It connects on the first request. Throws
   * unless `callersModule` is loaded.
   */
  frameConnection(address: Address, identity: Identity): FrameConnection {
    const open = () => this.open(address, identity);
    const { FrameConnection } = callersModule.get();
    return new FrameConnection({ open, guard: this.guardOf(identity), scheduler: this.scheduler });
  }

  share(shared: { close(): void }): void {
    this.shared.push(shared);
  }

  close(): void {
    this.revocations.close();
    for (const each of this.shared.splice(0)) each.close();
  }

  private createClient(identity: Identity): ClusterClient {
    let guard: CallerGuard | null = null;
    const open = async (address: Address) => {
      if ("caller" in identity && !callersModule.isLoaded) await callersModule.load();
      guard ??= this.guardOf(identity);
      const connection = await this.open(address, identity);
      if (guard === null) return connection;
      const { GuardedConnection } = callersModule.get();
      return new GuardedConnection(connection, guard);
    };
    return new ClusterClient({ bootstrapServers: LOCAL_BOOTSTRAP, clock: this.clock, open });
  }

  private guardOf(identity: Identity): CallerGuard | null {
    if (!("caller" in identity)) return null;
    const { CallerGuard } = callersModule.get();
    return new CallerGuard({ services: this.options.services, ...identity });
  }

  private async open(address: Address, identity: Identity): Promise<PeerConnection> {
    const { services, process, peers } = this.options;
    const permissions = this.grantedPermissions(identity);
    const client = () => Object.assign(this.brokerClient(identity), { permissions });
    if (this.isLocal(address)) {
      const isDraining = () => services.waitingFetches.isStopped;
      return new LocalConnection({ process, client, clock: this.clock, isDraining });
    }
    return new RemoteConnection({
      connection: peers.idle.take(address) ?? await peers.openBroker(address),
      release: (connection) => peers.idle.release(address, connection),
      client,
      services,
    });
  }

  /** Null unless a connector's grant extends the caller's ACLs. */
  private grantedPermissions(identity: Identity): ClientPermissions | null {
    const { authorizer } = this.options.services;
    if (authorizer === null || !("caller" in identity) || !identity.connector) return null;
    const { caller: { principal, host }, connector: { grant } } = identity;
    return authorizer.permissionsOf(principal, javaAddress(host)).withGrant(grant);
  }

  /** Returns the state that the broker would keep for a network connection with this identity. */
  private brokerClient(identity: Identity): Client {
    const { host, port, principal, clientId } = "caller" in identity
      ? identity.caller
      : { host: "127.0.0.1", port: 0, principal: ANONYMOUS, clientId: identity.clientId };
    const client = new Client(host, port, this.options.listener, "broker");
    client.identify(principal);
    client.isNode = !("caller" in identity);
    client.isConnector = "caller" in identity && Boolean(identity.connector);
    client.clientId = clientId;
    client.software = TAKHIN_SOFTWARE;
    return client;
  }

  private isLocal({ host, port }: Address): boolean {
    if (port === LOCAL_PORT) return true;
    const { services: { image, nodeId }, listener } = this.options;
    const endpoint = image.brokers.get(nodeId)?.endpoints.find(({ name }) => name === listener);
    return endpoint?.host === host && endpoint.port === port;
  }
}
