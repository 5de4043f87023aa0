/**
 * What is served by HTTP beside metrics and health (the console, the schema registry, the REST proxy) sees
 * of a node, and all it may import of it: a client of the cluster that speaks Kafka's protocol within the
 * process. So nothing up there assumes that a log or a group is on this node, and whoever asks has the
 * checks, quotas and rights that he has elsewhere.
 */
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
import { SurfaceAudit } from "./audit/http_audit.ts";
import type { Services } from "../broker/dispatch/services.ts";
import { type Asker, revocationError } from "../services/host/caller.ts";
import { FetchGuard } from "./host/fetch_guard.ts";
import type { NodeReports } from "./host/node_reports.ts";
import { OwnConnection } from "./host/local_connection.ts";
import { RemoteConnection } from "./host/remote_connection.ts";
import { RoleConnection } from "./host/role_connection.ts";
import type { NodePeers } from "./node_peers.ts";

export type { ClientReport } from "./monitoring/client_report.ts";
export type { Problem } from "./monitoring/health_problems.ts";
export type { TrafficSample } from "./monitoring/traffic_history.ts";
export type { PartitionImage, TopicImage } from "../cluster/image/metadata_image.ts";
export { isInternalTopic, topicNameProblem } from "../storage/topic_partition.ts";
export { type Asker, includes, type Role, ROLES } from "../services/host/caller.ts";
export { type Mount, type Mounted, pathOf, type Place, type Visit } from "../services/host.ts";
export { ReadDeniedError } from "../services/host/read_denied.ts";
export type {
  RefusedRecord,
  SchemaRules,
  SchemaValidator,
  SubjectNameStrategy,
} from "../protocol/records/schema_validator.ts";

interface Address {
  readonly host: string;
  readonly port: number;
}

export interface SurfaceOptions {
  readonly services: Services;
  readonly process: RequestProcessor;
  readonly peers: Pick<NodePeers, "openBroker" | "idle">;
  /** The listener by whose addresses nodes find each other. */
  readonly listener: string;
}

/** How clients within the process are bound to an address: they have none. */
const OWN: Address = { host: "localhost", port: 0 };

export class Surface {
  /** There once something is served by HTTP. */
  ownReports: NodeReports | null = null;
  private readonly shared: { close(): void }[] = [];
  private readonly revocations: Revocations;

  constructor(private readonly options: SurfaceOptions) {
    this.revocations = new Revocations(options.services.clock);
  }

  /** What only the processes of nodes know. */
  get reports(): NodeReports {
    return this.ownReports!;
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

  /** Works off what takes long, in steps between which others have their turn. */
  get pacer(): Pacer {
    return this.options.services.pacer;
  }

  get logger(): LogOutput {
    return this.options.services.logger;
  }

  /** How many records this node has taken since its start. */
  get recordsWritten(): number {
    return this.options.services.counts.topics.total.value("records");
  }

  /** All topics as this node knows them: another map after each change, and the same one until then. */
  get topics(): ReadonlyMap<string, TopicImage> {
    return this.options.services.image.topicsByName;
  }

  /** Whether this node leads the partition in its metadata, but is too isolated to serve it. */
  isIsolatedLeader(topic: string, partition: number): boolean {
    return this.options.services.replicas.leadsInVain(topic, partition);
  }

  /** The names of topics for which anything is set. */
  get topicsWithConfigs(): string[] {
    return [...this.options.services.image.configs.keys()].map(configResourceOf)
      .filter(({ type }) => type === ConfigResourceType.TOPIC).map(({ name }) => name);
  }

  /** Tells of a topic or a group whether somebody may know that there is such a thing. */
  sightOf({ principal, host }: Asker, type: "TOPIC" | "GROUP"): (name: string) => boolean {
    const { authorizer } = this.options.services;
    if (authorizer === null) return () => true;
    const rights = authorizer.rightsOf(principal, javaAddress(host));
    return (name) => rights.permits(AclOperation.DESCRIBE, ResourceType[type], name);
  }

  /**
   * Throws SASL_AUTHENTICATION_FAILED if the caller's credential is no longer valid, and TOPIC_AUTHORIZATION_FAILED
   * if it may not read `topic` now. Call it before returning records that were fetched earlier.
   */
  requireAccess(asker: Asker, topic: string | null = null): void {
    const error = this.accessError(asker, topic);
    if (error !== null) throw error;
  }

  /** Calls `onEnd` once, as soon as `requireAccess` would throw. Returns a function that cancels. */
  watchAccess(asker: Asker, topic: string | null, onEnd: (error: KafkaError) => void): () => void {
    return this.revocations.watch(() => this.accessError(asker, topic), onEnd);
  }

  private accessError(asker: Asker, topic: string | null): KafkaError | null {
    const { authorizer } = this.options.services;
    const revoked = revocationError(asker);
    if (revoked !== null || topic === null || authorizer === null) return revoked;
    const rights = authorizer.rightsOf(asker.principal, javaAddress(asker.host));
    if (rights.permits(AclOperation.READ, ResourceType.TOPIC, topic)) return null;
    this.auditOf(asker).denied("Fetch", { operation: "READ", resource: `Topic:${topic}` });
    return new KafkaError("TOPIC_AUTHORIZATION_FAILED", `Not authorized to read topic ${topic}`);
  }

  /**
   * A client of the cluster for somebody: cheap, to be closed when he has his answer. What his role does not
   * allow fails with CLUSTER_AUTHORIZATION_FAILED. It cannot fetch masked topics unless `appliesMasks` is set.
   */
  clientOf(asker: Asker, { appliesMasks = false } = {}): ClusterClient {
    return this.open(
      () => {
        const client = new Client(asker.host, asker.port, this.options.listener, "broker");
        client.identify(asker.principal);
        client.clientId = asker.clientId;
        return client;
      },
      asker,
      appliesMasks,
    );
  }

  /** Records changes and denials that do not pass through a Kafka API handler. */
  auditOf(asker: Asker): SurfaceAudit {
    return new SurfaceAudit(this.options.services, asker);
  }

  /** A client for what the node does for itself, with all rights. */
  ownClient(clientId: string): ClusterClient {
    return this.open(() => {
      const client = new Client("127.0.0.1", 0, this.options.listener, "broker");
      client.identify(ANONYMOUS);
      client.isNode = true;
      client.clientId = clientId;
      return client;
    }, null);
  }

  /** Has something end with the node that several of those who see this share. */
  share(shared: { close(): void }): void {
    this.shared.push(shared);
  }

  close(): void {
    this.revocations.close();
    for (const each of this.shared.splice(0)) each.close();
  }

  private open(client: () => Client, asker: Asker | null, appliesMasks = false): ClusterClient {
    const { services, process, peers } = this.options;
    const { clock } = services;
    return new ClusterClient({
      bootstrapServers: `${OWN.host}:${OWN.port}`,
      clock,
      open: async (address) => {
        const connection = this.isOwn(address)
          ? new OwnConnection({ process, client, clock })
          : new RemoteConnection({
            connection: peers.idle.take(address) ?? await peers.openBroker(address),
            release: (connection) => peers.idle.give(address, connection),
            client,
            services,
          });
        if (asker === null) return connection;
        const guarded = new FetchGuard(connection, { services, asker, appliesMasks });
        return new RoleConnection(guarded, asker, (api) => this.auditOf(asker).roleDenied(api));
      },
    });
  }

  private isOwn({ host, port }: Address): boolean {
    if (port === OWN.port) return true;
    const { services: { image, nodeId }, listener } = this.options;
    const own = image.brokers.get(nodeId)?.endpoints.find(({ name }) => name === listener);
    return own?.host === host && own.port === port;
  }
}
