/**
 * Matches the partition directories found at startup to this broker's replicas and their future
 * logs (KIP-113). Stray directories are renamed, not deleted.
 *
 * The process may be killed while a future log replaces the current one. By then the controller has
 * recorded the target log directory (KIP-858), so the metadata image decides: a future log in the
 * assigned directory is promoted if there is no current log, and of two directories for one
 * partition the assigned one wins.
 */
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { Steps } from "../../lib/async/steps.ts";
import type { LogDirectory } from "../../storage/manager/log_directory.ts";
import { errorCodeOf, type FileSystem } from "../../lib/fs/files.ts";
import { chooseInventory, hasTopicId } from "../../storage/integrity/startup_check.ts";
import {
  type PartitionDirectories,
  type PartitionDirectory,
  partitionDirectoryPath,
} from "../../storage/manager/partition_directories.ts";
import { parsePartitionDirectoryName } from "../../storage/topic_partition.ts";
import { type MetadataImage, type PartitionImage, partitionOf } from "../image/metadata_image.ts";
import { findVanished, type OffsetRange } from "./vanished_logs.ts";

/** The partition directories of this broker's replicas, keyed by `TOPIC-N`. */
export interface ClaimedDirectories {
  readonly current: ReadonlyMap<string, PartitionDirectory>;
  readonly future: ReadonlyMap<string, PartitionDirectory>;
  /** The directories whose `partition.metadata` is intact and has the replica's topic ID. */
  readonly verified: ReadonlySet<PartitionDirectory>;
  /** Future logs that became current. They lack whatever the source received after the last copy. */
  readonly promoted: ReadonlySet<string>;
  /** Partitions with only a future log, whose source may be in an offline directory. */
  readonly unreachable: ReadonlySet<string>;
  /** Partitions that a checkpoint lists but whose log is gone, with their offsets. */
  readonly vanished: ReadonlyMap<string, OffsetRange>;
}

export interface ClaimOptions {
  readonly partitionDirectories: PartitionDirectories;
  readonly files: FileSystem;
  readonly directories: readonly LogDirectory[];
  readonly image: MetadataImage;
  readonly nodeId: number;
  readonly logger: LogOutput;
}

/** Matches partition directories to replicas. Renames strays and promoted future logs. */
export function claimDirectories(options: ClaimOptions): Steps<ClaimedDirectories> {
  return new Claim(options).result();
}

class Claim {
  private readonly verified = new Set<PartitionDirectory>();

  constructor(private readonly options: ClaimOptions) {}

  *result(): Steps<ClaimedDirectories> {
    const { partitionDirectories, directories } = this.options;
    for (const partitionDir of partitionDirectories.ofKind("unknown")) {
      this.warnUnknown(partitionDir);
    }
    const current = new Map<string, PartitionDirectory>();
    const future = new Map<string, PartitionDirectory>();
    for (const partitionDir of partitionDirectories.current()) {
      if (this.isLocalReplica(partitionDir)) this.claim(partitionDir, current);
      yield;
    }
    for (const [name, { directory: { state } }] of current) {
      // A log that was moved by hand has left its start offset in the assigned directory.
      const assigned = directories.find(({ id }) => id === this.directoryOf(name));
      const start = assigned?.state.logStartOffsets.get(name);
      if (start && !state.highWatermarks.has(name)) state.logStartOffsets.set(name, start);
    }
    const vanished = findVanished(
      this.options,
      ({ id }, name) => !current.has(name) && this.directoryOf(name) === id,
      (name) => this.stateOf(name)!.replicas.length > 1,
    );
    for (const partitionDir of partitionDirectories.future()) {
      if (this.isLocalReplica(partitionDir)) this.claim(partitionDir, future);
    }
    const promoted = new Set<string>();
    const unreachable = new Set<string>();
    for (const [name, partitionDir] of future) {
      if (current.has(name)) continue;
      future.delete(name);
      const isAssigned = partitionDir.directory.id === this.directoryOf(name);
      if (isAssigned && directories.some(({ isOffline }) => isOffline)) unreachable.add(name);
      else if (isAssigned) {
        promoted.add(name);
        current.set(name, partitionDirectories.promote(partitionDir));
        this.options.logger.info("promoted future log after an interrupted move", {
          log: name,
          directory: partitionDir.directory.path,
        });
      } else if (!this.mayBeOffline(name)) {
        this.markStray(partitionDir, "future log has no current log");
      }
    }
    return { current, future, verified: this.verified, promoted, unreachable, vanished };
  }

  /** Returns the ID of the log directory that the controller has recorded for the local replica. */
  private directoryOf(name: string): string | undefined {
    const partition = this.stateOf(name);
    return partition?.directories[partition.replicas.indexOf(this.options.nodeId)];
  }

  private stateOf(name: string): PartitionImage | undefined {
    const parsed = parsePartitionDirectoryName(name);
    if (parsed === null) return undefined;
    return partitionOf(this.options.image, parsed.topic, parsed.partition);
  }

  /** Whether the replica may be in an offline log directory. */
  private mayBeOffline(name: string): boolean {
    const { directories } = this.options;
    const assigned = directories.find(({ id }) => id === this.directoryOf(name));
    return assigned?.isOffline ?? directories.some(({ isOffline }) => isOffline);
  }

  /** A directory may belong to a deleted topic or to an earlier topic with the same name. */
  private isLocalReplica(partitionDir: PartitionDirectory): boolean {
    const { image, partitionDirectories } = this.options;
    const parsed = parsePartitionDirectoryName(partitionDir.partition);
    const topic = parsed === null ? undefined : image.topicsByName.get(parsed.topic);
    const isReplica = this.directoryOf(partitionDir.partition) !== undefined;
    if (isReplica && this.belongsTo(partitionDir, topic!.id)) return true;
    const reason = isReplica && partitionDirectories.topicIdOf(partitionDir) === null
      ? "directory has no topic ID, as after a power failure before its first fsync"
      : "directory does not belong to any replica on this broker";
    this.markStray(partitionDir, reason);
    return false;
  }

  /** If `partition.metadata` is damaged, the inventory still has the topic ID. */
  private belongsTo(partitionDir: PartitionDirectory, topicId: string): boolean {
    const { files, partitionDirectories } = this.options;
    const path = partitionDirectoryPath(partitionDir);
    try {
      if (hasTopicId(files, path, topicId)) {
        this.verified.add(partitionDir);
        return true;
      }
      if (chooseInventory(files, path)?.topicId === topicId) return true;
    } catch (error) {
      if (errorCodeOf(error) === "") throw error; // The next read handles a failed disk.
    }
    return partitionDirectories.belongsTo(partitionDir, topicId);
  }

  /**
   * Claims a partition directory. If there are two, the one in the assigned log directory wins. The
   * other is left over from an interrupted move, or was created while the first one's log directory
   * was missing.
   */
  private claim(partitionDir: PartitionDirectory, claimed: Map<string, PartitionDirectory>): void {
    const { partition: name, directory } = partitionDir;
    const other = claimed.get(name);
    const wins = other === undefined || directory.id === this.directoryOf(name);
    if (wins) claimed.set(name, partitionDir);
    const loser = wins ? other : partitionDir;
    if (loser !== undefined) this.markStray(loser, "replica is assigned to another log directory");
  }

  private markStray(partitionDir: PartitionDirectory, reason: string): void {
    const keptAs = this.options.partitionDirectories.markStray(partitionDir);
    this.options.logger.warn(`${reason}; renamed it as a stray log`, {
      folder: partitionDir.name,
      directory: partitionDir.directory.path,
      keptAs,
    });
  }

  /** Directories that are not named like partitions are never renamed. */
  private warnUnknown({ name, directory }: PartitionDirectory): void {
    const message =
      "ignoring directory that is not in the form topic-partition; Apache Kafka would " +
      (/-\d+\.[^.\s]+-delete$/.test(name) ? "delete it" : "fail to start with it");
    this.options.logger.warn(message, { folder: name, directory: directory.path });
  }
}
