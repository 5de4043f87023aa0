/**
 * Where replicas that this node does not have yet are to be made, because AlterReplicaLogDirs asked
 * for it (`LogManager.maybeUpdatePreferredLogDir`). Kept in memory only, as in Kafka.
 */
import type { LogDirectory } from "../../storage/manager/log_directory.ts";

/** For how many partitions that is remembered; the oldest wish is forgotten for the newest. */
export const PREFERRED_DIRECTORIES_MAX = 10_000;

export class PreferredDirectories {
  /** By partition (`TOPIC-N`), the oldest first. */
  private readonly wishes = new Map<string, LogDirectory>();

  get(name: string): LogDirectory | undefined {
    return this.wishes.get(name);
  }

  set(name: string, directory: LogDirectory): void {
    this.wishes.delete(name);
    this.wishes.set(name, directory);
    const [oldest] = this.wishes.keys();
    if (this.wishes.size > PREFERRED_DIRECTORIES_MAX) this.wishes.delete(oldest);
  }

  delete(name: string): void {
    this.wishes.delete(name);
  }
}
