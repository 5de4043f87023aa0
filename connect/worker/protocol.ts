/** The calls between a node and a worker process, which runs the tasks of one connector, or one job. */
import type { Address } from "../../client/address.ts";
import type { RegistryResponse } from "../../client/schema_registry/registry_client.ts";
import type { TextRecord } from "../../client/sequenced_topic.ts";
import type { ErrorCodec } from "../../lib/async/calls.ts";
import type { LogFields, LogOutput } from "../../lib/logging/log_output.ts";
import type { Signature } from "../../lib/object_store/s3/authenticator.ts";
import { ConnectionError } from "../../peers/connection.ts";
import { type ErrorName, KafkaError } from "../../protocol/errors.ts";
import type { RawConfig } from "../config/config_def.ts";
import type { FileAccess } from "../config/file_access.ts";
import type { RolePolicy, RoleRequest } from "../bucket/node_role.ts";
import { ConfigError, FatalError, RetriableError } from "../data/errors.ts";
import type { SourceOffset } from "../data/record.ts";
import type { Restore } from "../data/restore.ts";
import type { StoredProblem } from "../data/task_problem.ts";
import type { SnapshotRequest, TaskProgress } from "../plugins/plugin.ts";
import type { Ledger } from "../store/offset_records.ts";
import type { TaskCounters } from "../tasks/counters.ts";
import type { TaskFailure } from "../tasks/failure.ts";

/** The argument that makes the program run as a worker process. */
export const WORKER_FLAG = "--connect-worker";

export interface WorkerSettings extends FileAccess {
  /** An upgrade may have replaced the program on disk. Every version must accept and check this. */
  readonly version: string;
  readonly pluginDirectories: readonly string[];
  /** The environment variables that plugins may read. */
  readonly variables: ReadonlyMap<string, string>;
  readonly rolePolicy?: RolePolicy;
}

export interface TaskSpec {
  readonly connectorName: string;
  readonly type: "source" | "sink";
  readonly taskId: number;
  readonly taskCount: number;
  /** With its variables resolved. */
  readonly config: RawConfig;
  /** The values of those variables. */
  readonly secrets: readonly string[];
  readonly isPaused: boolean;
  readonly restore?: Restore;
  readonly problems?: readonly StoredProblem[];
  readonly snapshots?: readonly SnapshotRequest[];
  readonly dismissed?: readonly string[];
}

export interface TaskSample {
  readonly counters: TaskCounters;
  readonly progress: TaskProgress;
}

export interface TaskOutcome {
  /** Null if the task was stopped. */
  readonly failure: TaskFailure | null;
  readonly sample: TaskSample;
}

export const HEARTBEAT_INTERVAL_MS = 1_000;

export interface Heartbeat {
  readonly cpuSeconds: number;
  readonly residentBytes: number;
  /** By run. */
  readonly samples: ReadonlyMap<number, TaskSample>;
  /** Set if a terminated plugin may still be running. Only killing the process stops it. */
  readonly hasBlockedThread: boolean;
}

/** What a worker serves. A run is one start of a task, and the node numbers it. */
export interface WorkerCalls {
  start(settings: WorkerSettings): void;
  runJob(job: unknown): Promise<unknown>;
  /** Resolves when the task has ended. */
  runTask(run: number, spec: TaskSpec): Promise<TaskOutcome>;
  setPaused(run: number, isPaused: boolean): void;
  resetTopics(run: number): void;
  stopTask(run: number): void;
  heartbeat(): Heartbeat;
  /** Sent at every heartbeat interval, even while the node does not read from the worker. */
  keepAlive(): void;
  /** The node has dropped a Kafka connection. */
  disconnected(connection: number): void;
}

/** What the node serves. It decides as whom the requests are sent. */
export interface NodeCalls {
  log(level: keyof LogOutput, message: string, fields: LogFields): void;

  connect(connection: number, address: Address, clientId: string): void;
  /** Takes a request with its size prefix, and returns the response without one. */
  request(connection: number, frame: Uint8Array): Promise<Uint8Array>;
  disconnect(connection: number): void;

  /** Sends an HTTP request to the schema registry: a POST if it has a body, and otherwise a GET. */
  requestRegistry(path: string, body: string | null): Promise<RegistryResponse>;
  /** Whether a topic has fields that are masked for the worker's connector. */
  isMasked(topic: string): boolean;
  resolveConfig(config: RawConfig): Promise<RawConfig>;
  signS3Request(request: RoleRequest): Promise<Signature>;
  invalidateAwsCredentials(accessKeyId: string): void;

  taskState(run: number, state: "RUNNING" | "PAUSED"): void;
  taskTopic(run: number, topic: string): void;
  taskProblems(run: number, problems: readonly StoredProblem[]): void;
  checkOffsetCapacity(run: number, records: readonly TextRecord[]): Promise<void>;
  readLedger(run: number): Promise<Ledger>;
  confirmOwnership(run: number): Promise<void>;
  readOffsets(run: number): Promise<SourceOffset[]>;
}

type EncodedError =
  | { readonly kind: "kafka"; readonly errorName: ErrorName; readonly message: string | null }
  | { readonly kind: "config"; readonly key: string; readonly message: string }
  | { readonly kind: keyof typeof ERROR_CLASSES; readonly message: string };

/** The first class that matches applies. */
const ERROR_CLASSES = {
  connection: ConnectionError,
  retriable: RetriableError,
  fatal: FatalError,
  other: Error,
};

/** Keeps the classes that decide whether a task is restarted. */
export const WORKER_ERRORS: ErrorCodec = {
  encode(error): EncodedError {
    if (!(error instanceof Error)) return { kind: "other", message: String(error) };
    const { message } = error;
    if (error instanceof ConfigError) return { kind: "config", key: error.key, message };
    if (error instanceof KafkaError) {
      return { kind: "kafka", errorName: error.errorName, message: error.detail };
    }
    const kinds = Object.keys(ERROR_CLASSES) as (keyof typeof ERROR_CLASSES)[];
    return { kind: kinds.find((kind) => error instanceof ERROR_CLASSES[kind])!, message };
  },
  decode(encoded: EncodedError): Error {
    if (encoded.kind === "config") return new ConfigError(encoded.key, encoded.message);
    if (encoded.kind !== "kafka") return new ERROR_CLASSES[encoded.kind](encoded.message);
    return new KafkaError(encoded.errorName, encoded.message ?? undefined);
  },
};
