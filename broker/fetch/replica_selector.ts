/** Selects a replica in the consumer's rack to fetch from, if there is one (KIP-392). */
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import type { Partition } from "../../cluster/replicas/partition.ts";
import type { Follower } from "../../cluster/replication/follower.ts";
import { nodeEndpoint } from "../handlers/shared/leader_hints.ts";

export const RACK_AWARE_SELECTOR = "org.apache.kafka.common.replica.RackAwareReplicaSelector";

/** The consumer keeps fetching from the current broker. */
export const NO_PREFERRED_REPLICA = -1;

/** The properties of a consumer that the selector uses. */
export interface ClientMetadata {
  readonly rack: string;
  /** The listener that the consumer connected to. The selected replica must have it too. */
  readonly listener: string;
}

/**
 * Returns the most caught-up in-sync follower in the consumer's rack that has the offset. Returns
 * -1 if there is none, or if the leader is in that rack (`RackAwareReplicaSelector`).
 */
export function preferredReplica(
  partition: Partition,
  offset: number,
  { rack, listener }: ClientMetadata,
  image: MetadataImage,
): number {
  if (!partition.isLeader || image.brokers.get(partition.leaderId)?.rack === rack) {
    return NO_PREFERRED_REPLICA;
  }
  let best: Follower | null = null;
  for (const follower of partition.followersCaughtUpTo(offset)) {
    if (nodeEndpoint(image, follower.id, listener)?.rack !== rack) continue;
    if (best === null || follower.isAheadOf(best)) best = follower;
  }
  return best?.id ?? NO_PREFERRED_REPLICA;
}
