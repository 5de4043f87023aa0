/**
 * The interface between a node and its HTTP services (console, schema registry, REST proxy). server/ implements
 * `ServiceHost`, and each service implements `HttpService`.
 *
 * A service reaches the cluster through an in-process Kafka client. It therefore never assumes that a log or a group
 * is on this node, and its callers get the same validation, quotas and ACLs as any Kafka client.
 */
import type { Http2ServerRequest, Http2ServerResponse } from "node:http2";
import type { ClusterClient } from "../client/cluster.ts";
import type { TopicImage } from "../cluster/image/metadata_image.ts";
import type { BrokerConfig } from "../config/broker_config.ts";
import type { Clock } from "../lib/async/clock.ts";
import type { Pacer } from "../lib/async/pacer.ts";
import type { LogFields, LogOutput } from "../lib/logging/log_output.ts";
import type { KafkaError } from "../protocol/errors.ts";
import type { SchemaValidator } from "../protocol/records/schema_validator.ts";
import type { Caller } from "./host/caller.ts";
import type { ClusterReports } from "./host/reports.ts";

export type { PartitionImage, TopicImage } from "../cluster/image/metadata_image.ts";
export type {
  RefusedRecord,
  SchemaRules,
  SchemaValidator,
  SubjectNameStrategy,
} from "../protocol/records/schema_validator.ts";
export { isInternalTopic, topicNameProblem } from "../storage/topic_partition.ts";
export { type Caller, includes, type Role, ROLES } from "./host/caller.ts";
export { ReadDeniedError } from "./host/read_denied.ts";
export type * from "./host/reports.ts";

/** Everything that a service can see of its node. */
export interface ServiceHost {
  readonly nodeId: number;
  readonly clusterId: string;
  readonly config: BrokerConfig;
  readonly clock: Clock;
  /** Runs long tasks incrementally, yielding to the event loop. */
  readonly pacer: Pacer;
  readonly logger: LogOutput;
  readonly reports: ClusterReports;
  /** The number of records produced to this node since it started. */
  readonly recordsWritten: number;
  /** All topics in this node's metadata image. The map is replaced on each change, so its identity is a cache key. */
  readonly topics: ReadonlyMap<string, TopicImage>;
  /** The names of the topics that have config overrides. */
  readonly topicsWithConfigs: string[];

  /** Whether this node leads the partition in its metadata, but is too isolated to serve it. */
  isIsolatedLeader(topic: string, partition: number): boolean;

  /** Returns a predicate that is true for the topics or groups that the caller may describe. */
  sightOf(caller: Caller, type: "TOPIC" | "GROUP"): (name: string) => boolean;

  /**
   * Throws SASL_AUTHENTICATION_FAILED if the caller's credential is no longer valid, and TOPIC_AUTHORIZATION_FAILED
   * if it may not read `topic` now. Call it before returning records that were fetched earlier.
   */
  requireAccess(caller: Caller, topic?: string | null): void;

  /** Calls `onEnd` once, as soon as `requireAccess` would throw. Returns a function that cancels. */
  watchAccess(caller: Caller, topic: string | null, onEnd: (error: KafkaError) => void): () => void;

  /**
   * Returns a client that acts as the caller. It is cheap; close it after the response. Requests that the caller's role
   * does not allow fail with CLUSTER_AUTHORIZATION_FAILED. It cannot fetch masked topics unless `appliesMasks` is set.
   */
  clientOf(caller: Caller, options?: { readonly appliesMasks?: boolean }): ClusterClient;

  /** Returns a client that acts as the node itself and bypasses ACLs. */
  ownClient(clientId: string): ClusterClient;

  auditOf(caller: Caller): CallerAudit;

  /** Registers a resource that several services share, so that the node closes it on shutdown. */
  share(shared: { close(): void }): void;
}

/** Audits the changes and denials that do not pass through a Kafka API handler. */
export interface CallerAudit {
  /** Records a change that was, or may have been, applied. `fields` must not contain secrets. */
  changed(request: string, fields: LogFields): void;
  /** Logs an authorization failure. `fields` must be short. */
  denied(request: string, fields: LogFields): void;
  /** Logs that the caller's role does not allow a request. */
  roleDenied(request: string): void;
}

/** Called on the first produce request to a topic that has schema validation enabled. */
export type OpenSchemaValidator = (host: ServiceHost) => Promise<SchemaValidator>;

/** Where something is asked for. */
export interface Place {
  /**
   * What the URL's path begins with and is not the mount's: links have it before them. Empty on an address of the
   * mount's own, unless a proxy shows the node below a path.
   */
  readonly base: string;
  /** As whoever asks knows it, also where a proxy stands between. */
  readonly url: URL;
}

/** The part of the URL's path that is the mount's, such as `/api/v1/topics`. */
export function pathOf({ base, url }: Place): string {
  return url.pathname.slice(base.length) || "/";
}

/** Who asks, and where. */
export interface Visit extends Place {
  readonly asker: Caller;
}

export interface Mounted {
  handle(request: Request, visit: Visit): Response | Promise<Response>;
  /**
   * What somebody gets who has to log in first, such as the page where he does that (by `POST /session`, see
   * `server/http/authentication/session_routes.ts`). Null, or no such function, where he is refused.
   */
  welcome?(request: Request, place: Place): Response | null | Promise<Response | null>;
  /** The node ends: what is under way is given up. */
  close(): void | Promise<void>;
}

/** Keys of the addresses that mounts may have for themselves. */
export type MountAddressKey = "takhin.registry.address" | "takhin.proxy.address";

/** What is served by gRPC, which needs an address of its own. */
export interface Http2Mounted {
  handle(request: Http2ServerRequest, response: Http2ServerResponse, asker: Caller): void;
  close(): void | Promise<void>;
}

export interface Http2Mount {
  /** The key of the address; there is none unless it is given. */
  readonly key: "takhin.grpc.address";
  /** Called with the first request. */
  open(surface: ServiceHost): Http2Mounted | Promise<Http2Mounted>;
}

export interface HttpService {
  /** Where it is below `takhin.http.address`: empty for whatever else is not there, or such as `/registry`. */
  readonly path: string;
  /** The key of an address of its own, and how far that port is from the one for everything, if neither is given. */
  readonly own?: { readonly key: MountAddressKey; readonly portStep: number };
  readonly http2?: Http2Mount;
  /**
   * Matches the end of the paths whose request bodies may be endless, and which the mount limits itself. All other
   * bodies are subject to the node's limits on size, memory and time.
   */
  readonly takesStreams?: RegExp;
  /** Matches the paths whose POST bodies may have any size, because the mount holds only a bounded part of them. */
  readonly takesUploads?: RegExp;
  /**
   * Called with the first request, once the node serves clients: what nobody asks for costs neither time nor
   * memory.
   */
  open(surface: ServiceHost): Mounted | Promise<Mounted>;
}
