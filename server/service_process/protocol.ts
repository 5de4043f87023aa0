/**
 * The calls between a node and its service process, which runs the console, the schema registry and
 * the REST proxy (ADR 26). `node/` and `child/` are the two sides.
 *
 * Bodies are pulled one chunk per call, so neither side queues more than its peer has requested.
 */
import type { Address } from "../../client/address.ts";
import type { PartitionImage } from "../../cluster/image/metadata_image.ts";
import type { ConfigValues } from "../../config/broker_config.ts";
import type { LogFields, LogOutput } from "../../lib/logging/log_output.ts";
import type { OwnerCredential } from "../../connect/store/connector.ts";
import type { BudgetUsage } from "../../lib/budget_usage.ts";
import type { Acl } from "../../security/acl.ts";
import type { AuthorizerSettings } from "../../security/authorizer.ts";
import type {
  Caller,
  CallerAudit,
  ClusterReports,
  ClusterTaskReports,
  ClusterTieringReport,
  IsolatedLeaders,
  ReportKind,
  Reports,
  SchemaQuery,
  SchemaVerdict,
} from "../../services/host.ts";

/** The argument that makes the program run as a service process. */
export const SERVICE_PROCESS_FLAG = "--service-process";

/** A caller whose credential stays in the node, under a handle. Null means that it has none. */
export interface CallerRef extends Omit<Caller, "revocation"> {
  readonly credential: number | null;
}

/** The identity of a Kafka connection: a caller, or the node itself. */
export type ConnectionIdentity =
  | { readonly caller: CallerRef; readonly appliesMasks: boolean }
  | { readonly clientId: string };

export interface NodeSettings {
  /** An upgrade may have replaced the program on disk. Every version must accept and check this. */
  readonly version: string;
  readonly nodeId: number;
  readonly clusterId: string;
  /** Without secrets. */
  readonly staticConfigs: ConfigValues;
  readonly authorizer: AuthorizerSettings | null;
}

/** A change to the node's state that the service process mirrors. */
export type StateChange =
  | { readonly kind: "topic"; readonly name: string; readonly id: string; readonly size: number }
  /** Belongs to the preceding topic. */
  | { readonly kind: "partition"; readonly index: number; readonly partition: PartitionImage }
  | { readonly kind: "topicRemoved"; readonly name: string }
  | {
    readonly kind: "topicConfigs";
    readonly name: string;
    readonly hasConfigs: boolean;
    readonly maskSources?: string;
  }
  | { readonly kind: "acl"; readonly id: string; readonly acl: Acl | null }
  | {
    readonly kind: "config";
    readonly defaults: ConfigValues;
    readonly perBroker: ConfigValues;
    readonly isReplicated: boolean;
  };

export type HeaderList = [name: string, value: string][];

export interface ServiceName {
  /** `HttpService.path`. */
  readonly path: string;
  readonly isHttp2: boolean;
}

export interface RequestHead {
  readonly service: ServiceName;
  readonly method: string;
  readonly url: string;
  readonly base: string;
  readonly headers: HeaderList;
  readonly hasBody: boolean;
  readonly caller: CallerRef;
  /** The retained credentials of the caller's principal that are no longer valid. */
  readonly revoked: readonly number[];
}

export interface ResponseHead {
  readonly status: number;
  readonly headers: HeaderList;
  /** The trailers of a stream follow its last chunk. */
  readonly trailers: HeaderList;
  readonly body: "none" | "complete" | "stream" | "webSocket";
}

export interface ProcessStatus {
  readonly cpuSeconds: number;
  readonly residentBytes: number;
  readonly budgets: readonly BudgetUsage[];
}

/** What the service process serves. An exchange is an HTTP request and its response. */
export interface ChildCalls {
  start(settings: NodeSettings): void;
  /** The changes take effect together, at the next `commitChanges`. */
  stageChanges(changes: readonly StateChange[]): void;
  commitChanges(): void;
  /** Returns once the preceding messages have been processed. */
  acknowledge(): void;
  /** The bytes are the body if it is complete. */
  handle(exchange: number, request: RequestHead): Promise<[ResponseHead, Uint8Array]>;
  /** Returns the next chunk, or the trailers at the end. */
  readResponse(exchange: number): Promise<Uint8Array | HeaderList>;
  socketOpened(exchange: number): void;
  /** Null represents a binary message. */
  socketMessage(exchange: number, text: string | null): void;
  /** The client has disconnected before the response. `endExchange` still follows. */
  abortRequest(exchange: number): void;
  /** The response was sent, or the client has disconnected. */
  endExchange(exchange: number): void;
  /** The node has dropped a Kafka connection. */
  disconnected(connection: number): void;
  checkSchemas(queries: readonly SchemaQuery[]): Promise<SchemaVerdict[]>;
  status(): ProcessStatus;
  closeServices(): Promise<void>;
  /** Closes the resources of `ServiceHost.share`. */
  closeShared(): void;
}

type CallerMethod = Exclude<keyof ClusterReports, "localReport" | "tiering">;

/** A method of `ClusterReports` that takes a caller, and its other arguments. */
export type CallerReport = {
  [K in CallerMethod]: Parameters<ClusterReports[K]> extends [Caller, ...infer Rest]
    ? [name: K, ...args: Rest]
    : never;
}[CallerMethod];

/** What the node serves. */
export interface NodeCalls {
  log(level: keyof LogOutput, message: string, fields: LogFields): void;
  audit(caller: CallerRef, kind: keyof CallerAudit, request: string, fields: LogFields): void;

  connect(connection: number, address: Address, identity: ConnectionIdentity): void;
  /** Takes a request with its size prefix. Returns `recordsWritten`, and the response without one. */
  request(connection: number, frame: Uint8Array): Promise<[number, Uint8Array]>;
  disconnect(connection: number): void;

  requireAccess(caller: CallerRef, topic: string | null): Promise<void>;
  /** Rejects as soon as `requireAccess` would, and resolves after `unwatchAccess`. */
  watchAccess(watch: number, caller: CallerRef, topic: string | null): Promise<void>;
  unwatchAccess(watch: number): void;
  /** Makes the handle `retained`, which is negative, refer to the same credential as `source`. */
  retainCredential(retained: number, source: CallerRef): void;
  releaseCredential(credential: number): void;

  localReport(kind: ReportKind): Promise<Reports[ReportKind]>;
  tieringReport(): Promise<ClusterTieringReport>;
  callerReport(caller: CallerRef, report: CallerReport): Promise<unknown>;
  hasUser(name: string): Promise<boolean>;
  isolatedLeaders(): Promise<IsolatedLeaders>;

  createConnectTopics(): Promise<void>;
  runConnectJob(caller: CallerRef, job: unknown): Promise<unknown>;
  connectHoldOffset(): Promise<number>;
  fenceConnectTasks(connector: string, taskCount: number): Promise<void>;
  connectCredentialOf(caller: CallerRef): Promise<OwnerCredential>;
  connectTaskReports(): Promise<ClusterTaskReports>;

  /** Returns the next chunk, or null at the end. */
  readRequest(exchange: number): Promise<Uint8Array | null>;
  cancelRequest(exchange: number): void;
  /** Resolves once the socket can accept more. */
  socketSend(exchange: number, text: string): Promise<void>;
  socketClose(exchange: number, code: number, reason: string): void;

  schemaValidityChanged(query: SchemaQuery, verdict: SchemaVerdict): void;
}
