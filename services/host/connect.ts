/** What a node's Kafka Connect runtime offers to its services. */
import type { TaskProblem } from "../../connect/data/task_problem.ts";
import type { TaskProgress } from "../../connect/plugins/plugin.ts";
import type { OwnerCredential } from "../../connect/store/connector.ts";
import type { TaskCounters } from "../../connect/tasks/counters.ts";
import type { FailureKind } from "../../connect/tasks/failure.ts";
import type { Caller } from "./caller.ts";

/** A source for which its system retains more than this, such as WAL, is reported as a problem. */
export const RETAINED_BYTES_MAX = 1024 * 1024 * 1024;

/** The live state of a task, which exists only in the memory of its node. */
export interface TaskReport {
  readonly connector: string;
  readonly task: number;
  readonly nodeId: number;
  readonly state: "UNASSIGNED" | "RUNNING" | "PAUSED" | "FAILED" | "RESTARTING";
  /** Totals since the task was assigned to its node, reconfigured, or restarted on request. */
  readonly counters: TaskCounters;
  /** A sink's consumer lag in records. Null if it is unknown, and for a source. */
  readonly lag: number | null;
  readonly progress: TaskProgress;
  /** The number of automatic restarts in the same period as `counters`. */
  readonly restarts: number;
  /** The Unix time in milliseconds of the next automatic restart, or null if none is scheduled. */
  readonly nextAttemptMs: number | null;
  /** The first line of the latest failure, even if the task has recovered. */
  readonly lastError: string | null;
  /** The kind of the latest failure, if there was one. */
  readonly failureKind?: FailureKind;
  /** Set for a PostgreSQL source, whose database retains WAL while the task does not run. */
  readonly hasReplicationSlot?: true;
  /** Older nodes omit them. */
  readonly problems?: readonly TaskProblem[];
}

export interface ClusterTaskReports {
  readonly tasks: readonly TaskReport[];
  /** Brokers that did not respond. */
  readonly missingNodes: readonly number[];
}

/** No method checks authorization. Each rejects with a retriable `KafkaError` if it may succeed later. */
export interface ConnectHost {
  /** Creates the internal topics that do not exist. Resolves once this node's metadata has them. */
  createTopics(): Promise<void>;
  /**
   * Runs `runPluginJob` (`connect/validation/plugin_jobs.ts`) in a short-lived worker process, as the caller.
   * Rejects with REQUEST_TIMED_OUT if the job takes too long or too many jobs are waiting.
   */
  runJob(caller: Caller, job: unknown): Promise<unknown>;
  /** Identifies the caller's credential. Rejects with SASL_AUTHENTICATION_FAILED if it is no longer valid. */
  credentialOf(caller: Caller): Promise<OwnerCredential>;
  /** Fences the producers of a source connector's tasks, and aborts their open transactions. */
  fenceTasks(connector: string, taskCount: number): Promise<void>;
  /** After a restore, a connector whose last start is below this offset of the config topic does not run. */
  holdOffset(): Promise<number>;
  /** Returns the tasks of all brokers. */
  taskReports(): Promise<ClusterTaskReports>;
}
