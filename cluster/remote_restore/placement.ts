/** Assigns the replicas of a checkpoint to the brokers of the restored cluster. */
import type { MetadataImage, PartitionImage } from "../image/metadata_image.ts";

/** A reassignment that was in progress counts as complete. */
function targetOf({ replicas, removingReplicas }: PartitionImage): number[] {
  return replicas.filter((id) => !removingReplicas.includes(id));
}

/** Returns the IDs of the brokers that are registered or have replicas, in ascending order. */
export function brokersOf(image: MetadataImage): number[] {
  const ids = new Set(image.brokers.keys());
  for (const { partitions } of image.topicsById.values()) {
    for (const partition of partitions) for (const id of targetOf(partition)) ids.add(id);
  }
  return [...ids].sort((a, b) => a - b);
}

export class RestoredPlacement {
  /** A broker keeps its replicas, and those of a missing broker go to a new one. */
  private readonly successors = new Map<number, number>();
  private turn = 0;
  /** Whether `replicasOf` has lowered the replication factor of a partition. */
  hasDroppedReplicas = false;

  constructor(image: MetadataImage, private readonly brokers: readonly number[]) {
    const old = brokersOf(image);
    const added = brokers.filter((id) => !old.includes(id));
    for (const id of old) {
      const successor = brokers.includes(id) ? id : added.shift();
      if (successor !== undefined) this.successors.set(id, successor);
    }
  }

  /** The replication factor is lower than before only if there are too few brokers. */
  replicasOf(partition: PartitionImage): number[] {
    const mapped = targetOf(partition).map((id) => this.successors.get(id));
    this.hasDroppedReplicas ||= mapped.length > this.brokers.length;
    const unused = this.brokers.filter((id) => !mapped.includes(id));
    return mapped.flatMap((id) =>
      id ?? (unused.length === 0 ? [] : unused.splice(this.turn++ % unused.length, 1))
    );
  }
}
