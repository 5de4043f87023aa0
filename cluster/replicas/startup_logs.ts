/**
 * The logs that a starting broker finds on disk, for one metadata image: which directory holds which
 * replica, their recovery, and which of them lack records that they had before the stop.
 */
import type { LogConfig } from "../../storage/log/log_config.ts";
import { folderPath, type LogFolder } from "../../storage/manager/partition_directories.ts";
import type { LogManager } from "../../storage/manager/log_manager.ts";
import type { LogToOpen } from "../../storage/manager/log_opener.ts";
import type { RecoveryOutcome } from "../../storage/recovery/recover_logs.ts";
import type { RecoveryResult } from "../../storage/recovery/recovery.ts";
import { parsePartitionDirectoryName } from "../../storage/topic_partition.ts";
import type { ClaimedFolders } from "../log_dirs/claimed_directories.ts";
import { hasOtherCopy, type MetadataImage, type PartitionImage } from "../image/metadata_image.ts";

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
    readonly folders: ClaimedFolders,
  ) {}

  /** Throws `JobAbortedError` if recovery was stopped. */
  async recover(): Promise<void> {
    const { current, future } = this.folders;
    const logs = [...current.values(), ...future.values()].map((folder) => this.logIn(folder));
    this.outcomes = await this.options.logs.recover(logs);
  }

  private logIn(folder: LogFolder): LogToOpen {
    const partition = parsePartitionDirectoryName(folder.partition)!;
    const { id: topicId, partitions } = this.image.topicsByName.get(partition.topic)!;
    const state = partitions[partition.partition];
    return {
      partition,
      topicId,
      config: this.options.configOf(partition.topic),
      directory: folder.directory,
      path: folderPath(folder),
      hasCopies: hasOtherCopy(state, this.options.nodeId),
      isReplicated: state.replicas.length > 1,
    };
  }

  /** The result of recovering a partition's log (`TOPIC-N`), if it needed recovery. */
  resultOf(name: string): RecoveryResult | undefined {
    const folder = this.folders.current.get(name);
    const outcome = folder === undefined ? undefined : this.outcomes.get(folderPath(folder));
    return outcome instanceof Error ? undefined : outcome;
  }

  /** The offset up to which a log was fsynced or committed. Call it before the log is opened. */
  expectedEndOf(name: string, { isr, elr, lastKnownElr }: PartitionImage): number {
    const folder = this.folders.current.get(name);
    if (folder === undefined || this.folders.promoted.has(name)) {
      // The log was deleted, or its directory removed from log.dirs, so its end is unknown.
      return [...isr, ...elr, ...lastKnownElr].includes(this.options.nodeId) ? Infinity : 0;
    }
    const { recoveryPoints, highWatermarks } = folder.directory.state;
    return Math.max(recoveryPoints.get(name)?.offset ?? 0, highWatermarks.get(name)?.offset ?? 0);
  }
}
