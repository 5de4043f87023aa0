/**
 * The logs found on disk at startup for one metadata image. Tracks each replica's directory, runs
 * recovery, and determines the offset that each log had reached before the shutdown.
 */
import type { LogConfig } from "../../storage/log/log_config.ts";
import {
  type PartitionDirectory,
  partitionDirectoryPath,
} from "../../storage/manager/partition_directories.ts";
import type { LogManager } from "../../storage/manager/log_manager.ts";
import type { LogToRecover } from "../../storage/manager/log_opener.ts";
import type { RecoveryOutcome } from "../../storage/recovery/recover_logs.ts";
import type { RecoveryResult } from "../../storage/recovery/recovery.ts";
import { parsePartitionDirectoryName } from "../../storage/topic_partition.ts";
import type { ClaimedDirectories } from "../log_dirs/claimed_directories.ts";
import {
  hasOtherCompleteReplica,
  type MetadataImage,
  type PartitionImage,
} from "../image/metadata_image.ts";

export interface StartupLogsOptions {
  readonly nodeId: number;
  readonly logs: LogManager;
  readonly configOf: (topic: string) => LogConfig;
}

export class StartupLogs {
  private outcomes: ReadonlyMap<string, RecoveryOutcome> = new Map();

  constructor(
    private readonly options: StartupLogsOptions,
    private readonly image: MetadataImage,
    readonly partitionDirs: ClaimedDirectories,
  ) {}

  /** Throws `JobAbortedError` if recovery was stopped. */
  async recover(): Promise<void> {
    const { current, future, verified } = this.partitionDirs;
    const logs = [...current.values(), ...future.values()].map((partitionDir) => ({
      ...this.toLogToRecover(partitionDir),
      isTopicIdVerified: verified.has(partitionDir),
    }));
    this.outcomes = await this.options.logs.recover(logs);
  }

  /** Repeats the recovery of a log that ran out of space. Returns false while its disk is full. */
  recoverAgain(name: string, image: MetadataImage): boolean {
    const { logs } = this.options;
    const partitionDir = this.partitionDirs.current.get(name)!;
    const { isOffline, path } = partitionDir.directory;
    if (isOffline || logs.io.disks?.at(path)?.space.isFull) return false;
    logs.recoverNow(this.toLogToRecover(partitionDir, image));
    return true;
  }

  private toLogToRecover(
    partitionDir: PartitionDirectory,
    image: MetadataImage = this.image,
  ): LogToRecover {
    const partition = parsePartitionDirectoryName(partitionDir.partition)!;
    const { id: topicId, partitions } = image.topicsByName.get(partition.topic)!;
    const state = partitions[partition.partition];
    return {
      partition,
      topicId,
      config: this.options.configOf(partition.topic),
      directory: partitionDir.directory,
      path: partitionDirectoryPath(partitionDir),
      hasCompleteReplica: hasOtherCompleteReplica(state, this.options.nodeId),
      isReplicated: state.replicas.length > 1,
    };
  }

  /** The result of recovering a partition's log (`TOPIC-N`), if it needed recovery. */
  resultOf(name: string): RecoveryResult | undefined {
    const partitionDir = this.partitionDirs.current.get(name);
    const outcome = partitionDir === undefined
      ? undefined
      : this.outcomes.get(partitionDirectoryPath(partitionDir));
    return outcome instanceof Error ? undefined : outcome;
  }

  /** The offset up to which a log was fsynced or committed. Call it before the log is opened. */
  expectedEndOf(name: string, { isr, elr, lastKnownElr }: PartitionImage): number {
    const partitionDir = this.partitionDirs.current.get(name);
    if (partitionDir === undefined || this.partitionDirs.promoted.has(name)) {
      // The log was deleted, or its directory removed from log.dirs, so its end is unknown.
      return [...isr, ...elr, ...lastKnownElr].includes(this.options.nodeId) ? Infinity : 0;
    }
    const { recoveryPoints, highWatermarks } = partitionDir.directory.state;
    return Math.max(recoveryPoints.get(name)?.offset ?? 0, highWatermarks.get(name)?.offset ?? 0);
  }
}
