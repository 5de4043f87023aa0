/** Counts the partitions that a node leads, by replication state. */
import type { ReplicaManager } from "../../cluster/replicas/replica_manager.ts";
import type { Steps } from "../../lib/async/steps.ts";

export interface LedPartitions {
  readonly led: number;
  /** The number whose ISR is smaller than the replication factor. */
  readonly underReplicated: number;
  /** The numbers whose ISR size is below, and equal to, `min.insync.replicas`. */
  readonly underMinIsr: number;
  readonly atMinIsr: number;
}

export function* countLedPartitions({ openPartitions }: ReplicaManager): Steps<LedPartitions> {
  const counts = { led: 0, underReplicated: 0, underMinIsr: 0, atMinIsr: 0 };
  for (const partition of openPartitions) {
    yield;
    const { isLeader, image, log, isrSize, minIsr } = partition;
    if (!isLeader || image === null || log.isOffline) continue;
    counts.led++;
    if (isrSize < partition.replicationFactor) counts.underReplicated++;
    if (isrSize < minIsr) counts.underMinIsr++;
    if (isrSize === minIsr) counts.atMinIsr++;
  }
  return counts;
}
