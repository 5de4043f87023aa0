/** Chooses the log directory of a replica (KIP-113, KIP-858). */
import { LRUCache } from "lru-cache";
import { KafkaError } from "../../protocol/errors.ts";
import type { LogDirectory } from "../../storage/manager/log_directory.ts";
import { UNASSIGNED_DIRECTORY } from "../directory_ids.ts";

/** The maximum number of preferences. The oldest is evicted first. */
export const PREFERRED_DIRECTORIES_MAX = 10_000;

/**
 * The directories that AlterReplicaLogDirs has chosen for replicas that this broker does not have yet
 * (`LogManager.maybeUpdatePreferredLogDir`). They are not persisted, as in Kafka.
 */
export class PreferredDirectories {
  /** Keyed by `TOPIC-N`. With `max`, every broker would preallocate room for all entries. */
  private readonly directories = new LRUCache<string, LogDirectory>({
    maxSize: PREFERRED_DIRECTORIES_MAX,
    sizeCalculation: () => 1,
  });

  get(name: string): LogDirectory | undefined {
    return this.directories.peek(name);
  }

  set(name: string, directory: LogDirectory): void {
    this.directories.set(name, directory);
  }

  delete(name: string): void {
    this.directories.delete(name);
  }
}

/**
 * The directory that the image says, or undefined: any. Throws KAFKA_STORAGE_ERROR where it may be
 * one that is offline: what lies there must not begin anew elsewhere (KIP-858).
 */
export function assignedDirectory(
  directories: readonly LogDirectory[],
  directoryId: string,
): LogDirectory | undefined {
  const assigned = directories.find(({ id }) => id === directoryId);
  if (assigned !== undefined || directoryId === UNASSIGNED_DIRECTORY) return assigned;
  if (!directories.some(({ isOffline }) => isOffline)) return undefined;
  throw new KafkaError("KAFKA_STORAGE_ERROR", "it may lie in a directory that is offline");
}

/** The directory that a client names. Throws `KafkaError` where no replica can be put there. */
export function requireDirectory(
  directories: readonly LogDirectory[],
  path: string,
): LogDirectory {
  const directory = directories.find(({ absolutePath }) => absolutePath === path);
  if (directory === undefined) {
    throw new KafkaError("LOG_DIR_NOT_FOUND", `${path} is not one of log.dirs`);
  }
  if (directory.isOffline) throw new KafkaError("KAFKA_STORAGE_ERROR", `${path} is offline`);
  if (!directory.isCordoned) return directory;
  throw new KafkaError("INVALID_REPLICA_ASSIGNMENT", `${path} is cordoned`);
}
