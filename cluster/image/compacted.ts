/** Reduces the memory used by partitions, of which an image may hold 100,000. */
import type { PartitionImage } from "./metadata_image.ts";

const EMPTY: readonly never[] = [];

/**
 * Returns `shared` if it equals the list, otherwise a copy without the spare capacity left by
 * decoding.
 */
function compact<T>(list: readonly T[], shared: readonly T[] = EMPTY): readonly T[] {
  const isEqual = list.length === shared.length && list.every((each, i) => each === shared[i]);
  return isEqual ? shared : list.slice();
}

/** Returns the partition with each of its seven arrays trimmed or shared. */
export function compactPartition(partition: PartitionImage): PartitionImage {
  const replicas = compact(partition.replicas);
  return {
    ...partition,
    replicas,
    directories: compact(partition.directories),
    isr: compact(partition.isr, replicas),
    removingReplicas: compact(partition.removingReplicas),
    addingReplicas: compact(partition.addingReplicas),
    elr: compact(partition.elr),
    lastKnownElr: compact(partition.lastKnownElr),
  };
}
