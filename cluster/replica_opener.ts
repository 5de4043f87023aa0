/**
 * Opens the log of a replica: the one that was found at startup, or a new one in the directory that it
 * is assigned to. It also detects replicas that have lost records while the broker was stopped.
 */
import type { LogOutput } from "../lib/log_output.ts";
import type { TopicTraffics } from "../metrics/topic_traffic.ts";
import { KafkaError } from "../protocol/errors.ts";
import type { LogConfig } from "../storage/log_config.ts";
import type { LogManager } from "../storage/log_manager.ts";
import { partitionDirectoryName } from "../storage/topic_partition.ts";
import { CorruptReplica, isCorruption } from "./corrupt_replica.ts";
import type { PartitionImage, TopicImage } from "./image/metadata_image.ts";
import { assignedDirectory } from "./log_directories.ts";
import { Partition } from "./partition.ts";
import { PreferredDirectories } from "./preferred_directories.ts";
import type { Replication } from "./replication/replication.ts";
import { checkpointedEnd, type StartupLogs } from "./startup_logs.ts";

/** A replica whose log cannot be used until the next start. */
export const OFFLINE = Symbol("offline");

export type Replica = Partition | CorruptReplica | typeof OFFLINE;

export interface ReplicaOpenerOptions {
  readonly nodeId: number;
  readonly logs: LogManager;
  readonly logger: LogOutput;
  readonly traffic?: TopicTraffics;
  readonly replication: Replication;
  readonly configOf: (topic: string) => LogConfig;
}

function mayBeComplete({ isr, elr, lastKnownElr }: PartitionImage, nodeId: number): boolean {
  return [...isr, ...elr, ...lastKnownElr].includes(nodeId);
}

export class ReplicaOpener {
  /** The directories that AlterReplicaLogDirs has chosen for replicas that do not exist yet. */
  readonly preferred = new PreferredDirectories();
  /** Whether a replica that the controller regards as complete may lack committed records. */
  hasLostRecords = false;
  /** The number of replicas in offline directories that have not been logged yet. */
  private unreachable = 0;

  constructor(private readonly options: ReplicaOpenerOptions) {}

  /** `startup` is null once the broker has opened the logs that it found. */
  open(topic: TopicImage, index: number, startup: StartupLogs | null): Replica {
    const { logs, nodeId, traffic, replication, configOf } = this.options;
    const state = topic.partitions[index];
    const at = { topic: topic.name, partition: index };
    const name = partitionDirectoryName(at);
    const recovered = startup?.resultOf(name);
    let expectedEnd = 0;
    let replica: Replica;
    try {
      if (startup?.folders.unreachable.has(name)) throw new KafkaError("KAFKA_STORAGE_ERROR");
      const found = startup?.folders.current.get(name)?.directory;
      const directory = found ?? this.preferred.get(name) ??
        assignedDirectory(logs.directories, state.directories[state.replicas.indexOf(nodeId)]);
      if (found !== undefined && !startup?.folders.promoted.has(name)) {
        expectedEnd = checkpointedEnd(found, name);
      } else if (startup !== null && mayBeComplete(state, nodeId)) {
        // The log was deleted, or its directory removed from log.dirs, so its end is unknown.
        expectedEnd = Infinity;
      }
      const log = logs.open(at, topic.id, configOf(topic.name), directory);
      this.preferred.delete(name);
      replica = new Partition(
        topic.name,
        topic.id,
        index,
        log,
        replication,
        traffic?.of(topic.name),
      );
      if (log.logEndOffset >= expectedEnd && !recovered?.isTruncated) return replica;
    } catch (error) {
      this.logFailure(name, error);
      replica = isCorruption(error) && state.replicas.length > 1
        ? new CorruptReplica(topic.name, topic.id, index, state, recovered?.readableEnd)
        : OFFLINE;
    }
    const isTrusted = [...state.isr, ...state.elr].includes(nodeId);
    if (startup !== null && isTrusted && state.replicas.length > 1) this.hasLostRecords = true;
    if (replica !== OFFLINE) replication.comparison.expectEnd(replica, expectedEnd);
    return replica;
  }

  private logFailure(name: string, error: unknown): void {
    if (error instanceof KafkaError && error.errorName === "KAFKA_STORAGE_ERROR") {
      this.unreachable++;
      return;
    }
    this.options.logger.error("log cannot be opened; the partition is offline", {
      log: name,
      error: error instanceof Error ? error.message : String(error),
    });
  }

  /** Logs the replicas in offline directories with one line. */
  logUnreachable(): void {
    if (this.unreachable === 0) return;
    this.options.logger.error("partitions are offline with their log directory", {
      partitions: this.unreachable,
    });
    this.unreachable = 0;
  }
}
