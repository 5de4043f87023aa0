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
  /**
   * Keyed by `TOPIC-N`. Uses `maxSize`, because `max` would preallocate all entries on every
   * broker.
   */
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
 * Returns the assigned log directory, or undefined if any may be used. Throws KAFKA_STORAGE_ERROR
 * if the assigned one may be offline, because its replicas must not be recreated empty elsewhere
 * (KIP-858).
 */
export function assignedDirectory(
  directories: readonly LogDirectory[],
  directoryId: string,
): LogDirectory | undefined {
  const assigned = directories.find(({ id }) => id === directoryId);
  if (assigned !== undefined || directoryId === UNASSIGNED_DIRECTORY) return assigned;
  if (!directories.some(({ isOffline }) => isOffline)) return undefined;
  throw new KafkaError("KAFKA_STORAGE_ERROR", "The replica may be in an offline log directory");
}

/**
 * Returns the log directory with this path. Throws `KafkaError` if it is unknown, offline or
 * cordoned.
 */
export function requireDirectory(
  directories: readonly LogDirectory[],
  path: string,
): LogDirectory {
  const directory = directories.find(({ absolutePath }) => absolutePath === path);
  if (directory === undefined) {
    throw new KafkaError("LOG_DIR_NOT_FOUND", `Log dir ${path} is not found in the config.`);
  }
  if (directory.isOffline) {
    throw new KafkaError("KAFKA_STORAGE_ERROR", `Log directory ${path} is offline`);
  }
  if (!directory.isCordoned) return directory;
  throw new KafkaError("INVALID_REPLICA_ASSIGNMENT", `Log directory ${path} is cordoned`);
}
