/**
 * Which of the folders that a start finds hold this node's replicas, and the future logs of them
 * (KIP-113). Those of nobody are put aside under another name, so that their data stays.
 *
 * A kill may come while a copy takes a log's place. The controller knows by then that the replica lies
 * in the copy's directory (KIP-858), so what the image says is right: a future log in that directory,
 * without a current one, is the log; of two folders of one partition the one in that directory is.
 */
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { Steps } from "../../lib/async/pacer.ts";
import type { LogDirectory } from "../../storage/manager/log_directory.ts";
import type { LogFolder, LogFolders } from "../../storage/manager/partition_directories.ts";
import { parsePartitionDirectoryName } from "../../storage/topic_partition.ts";
import type { MetadataImage } from "../image/metadata_image.ts";

/** The folders of replicas, by partition (`TOPIC-N`). */
export interface ClaimedFolders {
  readonly current: ReadonlyMap<string, LogFolder>;
  readonly future: ReadonlyMap<string, LogFolder>;
  /** Future logs that became current. They lack whatever the source received after the last copy. */
  readonly promoted: ReadonlySet<string>;
  /** Partitions with only a future log, whose source may be in an offline directory. */
  readonly unreachable: ReadonlySet<string>;
}

export interface ClaimOptions {
  readonly folders: LogFolders;
  readonly directories: readonly LogDirectory[];
  readonly image: MetadataImage;
  readonly nodeId: number;
  readonly logger: LogOutput;
}

/** Finds out whose the folders are. Renames some of them. */
export function claimFolders(options: ClaimOptions): Steps<ClaimedFolders> {
  return new Claim(options).result();
}

class Claim {
  constructor(private readonly options: ClaimOptions) {}

  *result(): Steps<ClaimedFolders> {
    const { folders, directories } = this.options;
    for (const folder of folders.ofKind("unknown")) this.leaveAlone(folder);
    const current = new Map<string, LogFolder>();
    const future = new Map<string, LogFolder>();
    for (const folder of folders.current()) {
      if (this.isOurs(folder)) this.claim(folder, current);
      yield;
    }
    for (const folder of folders.future()) if (this.isOurs(folder)) this.claim(folder, future);
    const promoted = new Set<string>();
    const unreachable = new Set<string>();
    for (const [name, folder] of future) {
      if (current.has(name)) continue;
      future.delete(name);
      const isAssigned = folder.directory.id === this.directoryOf(name);
      if (isAssigned && directories.some(({ isOffline }) => isOffline)) unreachable.add(name);
      else if (isAssigned) {
        promoted.add(name);
        current.set(name, folders.promote(folder));
        this.options.logger.info("the copy of a log takes its place after a crash", {
          log: name,
          directory: folder.directory.path,
        });
      } else if (!this.mayBeOffline(name)) {
        this.putAside(folder, "the log that this folder is a copy of is not there");
      }
    }
    return { current, future, promoted, unreachable };
  }

  /** The id of the directory that a partition of this node lies in, as the controller knows it. */
  private directoryOf(name: string): string | undefined {
    const { image, nodeId } = this.options;
    const named = parsePartitionDirectoryName(name);
    if (named === null) return undefined;
    const partition = image.topicsByName.get(named.topic)?.partitions[named.partition];
    return partition?.directories[partition.replicas.indexOf(nodeId)];
  }

  /** Whether the partition may lie in a directory that cannot be looked into. */
  private mayBeOffline(name: string): boolean {
    const { directories } = this.options;
    const assigned = directories.find(({ id }) => id === this.directoryOf(name));
    return assigned?.isOffline ?? directories.some(({ isOffline }) => isOffline);
  }

  /** A folder may be of a topic that is gone, or of an earlier one of its name. */
  private isOurs(folder: LogFolder): boolean {
    const { folders, image } = this.options;
    const named = parsePartitionDirectoryName(folder.partition);
    const topic = named === null ? undefined : image.topicsByName.get(named.topic);
    const isReplica = this.directoryOf(folder.partition) !== undefined;
    if (isReplica && folders.belongsTo(folder, topic!.id)) return true;
    this.putAside(folder, "folder belongs to no partition of this node");
    return false;
  }

  /**
   * Notes a partition's folder. Of two the one counts that the controller knows of; the other is of a
   * move that was interrupted, or was begun anew while the directory of the first was not there.
   */
  private claim(folder: LogFolder, claimed: Map<string, LogFolder>): void {
    const { partition: name, directory } = folder;
    const other = claimed.get(name);
    const isRight = other === undefined || directory.id === this.directoryOf(name);
    if (isRight) claimed.set(name, folder);
    const loser = isRight ? other : folder;
    if (loser !== undefined) this.putAside(loser, "the partition lies in another directory");
  }

  private putAside(folder: LogFolder, why: string): void {
    const keptAs = this.options.folders.putAside(folder);
    this.options.logger.warn(`${why}; it is kept aside`, {
      folder: folder.name,
      directory: folder.directory.path,
      keptAs,
    });
  }

  /** What is none of Kafka's is nobody's to rename. */
  private leaveAlone({ name: folder, directory }: LogFolder): void {
    const message = "folder is no partition's; Apache Kafka would not start with it";
    this.options.logger.warn(message, { folder, directory: directory.path });
  }
}
