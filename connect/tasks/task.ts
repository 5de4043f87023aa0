/** The interface between a worker process and the tasks that it runs. */
import type { ClusterOptions } from "../../client/cluster.ts";
import type { RawConfig } from "../config/config_def.ts";
import type { JsonObject, SourceOffset } from "../data/record.ts";
import type { Restore } from "../data/restore.ts";
import type { StoredProblem } from "../data/task_problem.ts";
import type {
  PluginContext,
  PluginEntry,
  SnapshotRequest,
  TaskProgress,
} from "../plugins/plugin.ts";
import type { Ledger } from "../store/offset_records.ts";
import type { TaskCounters } from "./counters.ts";
import type { TaskFailure } from "./failure.ts";

/** Finds a plugin of the given type by its class name or alias. Returns null if there is none. */
export type PluginLookup = (name: string, type: PluginEntry["type"]) => PluginEntry | null;

/** None of these callbacks may throw. */
export interface TaskListener {
  /** Called once the task has started, and whenever a pause or resume has taken effect. */
  onState(state: "RUNNING" | "PAUSED"): void;
  /** Called for each topic that the task writes to or reads from, once until `resetTopics` (KIP-558). */
  onTopic(topic: string): void;
  onProgress(progress: TaskProgress): void;
  onProblems?(problems: readonly StoredProblem[]): void;
}

export interface TaskOptions {
  /** The task creates its own clients from these options, and closes them when it ends. */
  readonly client: ClusterOptions;
  readonly connectorName: string;
  readonly taskId: number;
  readonly taskCount: number;
  /** The connector's config, with its `${provider:…}` variables resolved. */
  readonly config: RawConfig;
  /** The values of those variables, which dead-letter headers must not contain. */
  readonly secrets?: readonly string[];
  /** Whether a topic has fields that are masked for this connector. */
  readonly isMasked?: (topic: string) => Promise<boolean>;
  readonly findPlugin: PluginLookup;
  readonly context: PluginContext;
  readonly listener: TaskListener;
  readonly isPaused: boolean;
  readonly restore?: Restore;
  /** The last problems of the previous run. */
  readonly problems?: readonly StoredProblem[];
  /** The IDs of the problems that an operator has dismissed. */
  readonly dismissed?: readonly string[];
}

/** The record goes to the partition that its key hashes to, unless `partition` is set. */
export interface OffsetStoreRecord {
  readonly key: Uint8Array;
  readonly value: Uint8Array | null;
  readonly partition?: number;
}

/** The offsets of one source connector. */
export interface SourceOffsetStore {
  /** The topic that the task writes its offsets to, in the same transaction as its records. */
  readonly topic: string;
  encode(offset: SourceOffset): OffsetStoreRecord;
  /** Rejects if the store has no capacity for the records. */
  admit?(records: readonly OffsetStoreRecord[]): Promise<void>;
  readonly ledger?: {
    read(): Promise<Ledger>;
    encode(ledger: Ledger): OffsetStoreRecord;
  };
  /** Takes the offset after the transaction's last record in each partition, by `partitionName`. */
  encodeOutputs?(ends: ReadonlyMap<string, number>): OffsetStoreRecord[];
  /**
   * Reads the committed offsets up to the topic's high watermark, and returns a lookup. It must wait for
   * open transactions, because a previous instance's last commit can lie after the last stable offset.
   */
  read(signal: AbortSignal): Promise<(partition: JsonObject) => JsonObject | null>;
}

export interface SourceTaskOptions extends TaskOptions {
  readonly transactionalId: string;
  readonly offsets: SourceOffsetStore;
  /** Includes the completed requests. */
  readonly snapshots?: readonly SnapshotRequest[];
  /** Called after InitProducerId and before the offsets are read. Rejects if another node owns the task. */
  confirmOwnership(): Promise<void>;
}

export interface RunningTask {
  /**
   * Resolves when the task has released its resources: with null after `stop`, and otherwise with its
   * failure. It never rejects. A task does not restart itself.
   */
  readonly ended: Promise<TaskFailure | null>;
  /** The counters since the task started. The task updates this object in place. */
  readonly counters: Readonly<TaskCounters>;
  pause(): void;
  resume(): void;
  /** Makes the task report its active topics again. */
  resetTopics(): void;
  /** Commits completed work, and resolves with `ended`. It abandons the task after `STOP_TIMEOUT_MS`. */
  stop(): Promise<TaskFailure | null>;
}

/** Kafka's `task.shutdown.graceful.timeout.ms`. */
export const STOP_TIMEOUT_MS = 5_000;

export function sinkGroupId(connectorName: string): string {
  return `connect-${connectorName}`;
}
