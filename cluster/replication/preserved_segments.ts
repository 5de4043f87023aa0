/** Keeps the segments of a log that is replicated again, until the new copy is complete. */
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { LogManager } from "../../storage/manager/log_manager.ts";
import { partitionDirectoryPath } from "../../storage/manager/partition_directories.ts";
import { linkAsStray } from "../../storage/manager/stray_copy.ts";
import type { Partition, PartitionWatcher } from "../replicas/partition.ts";

interface Context {
  readonly nodeId: number;
  readonly logs: LogManager;
  readonly logger: LogOutput;
}

/** If such a replica starts over again, its log has only what it has just fetched. */
const preserved = new WeakSet<Partition>();

/** The segments remain as a stray directory if the broker restarts first. */
export function preserveUntilInSync(partition: Partition, { nodeId, logs, logger }: Context): void {
  if (preserved.has(partition)) return;
  const { log } = partition;
  try {
    const directory = logs.directories.find((each) => each.logs.has(log))!;
    const stray = { directory, partition: log.name, name: linkAsStray(log, logs.logEnvironment) };
    const path = partitionDirectoryPath(stray);
    logger.warn("preserved the old segments until the replica is in the ISR", { path });
    const watcher: PartitionWatcher = {
      partitionChanged({ image, isLeader }) {
        if (!image!.isr.includes(nodeId)) return;
        partition.unwatch(watcher);
        preserved.delete(partition);
        // After an unclean election, the copy may be incomplete.
        if (isLeader || directory.isOffline || !logs.logEnvironment.files.exists(path)) return;
        logs.partitionDirectories.discard(stray);
      },
    };
    preserved.add(partition);
    partition.watch(watcher);
  } catch (error) {
    logger.warn("failed to preserve the old segments", { log: log.name, error: String(error) });
  }
}
