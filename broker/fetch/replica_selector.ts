/** Which replica a consumer is to read from: one in its own rack, where there is one (KIP-392). */
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import type { Partition } from "../../cluster/replicas/partition.ts";
import type { Follower } from "../../cluster/replication/follower.ts";
import { nodeEndpoint } from "../handlers/shared/leader_hints.ts";

export const RACK_AWARE_SELECTOR = "org.apache.kafka.common.replica.RackAwareReplicaSelector";

/** The consumer reads from whom it asks. */
export const NO_PREFERRED_REPLICA = -1;

/** A consumer as the selector sees it. */
export interface ReaderPlace {
  readonly rack: string;
  /** The listener that it came to, where it must reach the replica, too. */
  readonly listener: string;
}

/**
 * The replica that a consumer had better read from than from this leader: of those in its rack that are in sync and
 * have the offset, the one that is furthest. -1 where there is none (`RackAwareReplicaSelector`).
 */
export function preferredReplica(
  partition: Partition,
  offset: number,
  { rack, listener }: ReaderPlace,
  image: MetadataImage,
): number {
  if (!partition.isLeader || image.brokers.get(partition.leaderId)?.rack === rack) {
    return NO_PREFERRED_REPLICA;
  }
  let best: Follower | null = null;
  for (const follower of partition.followersWith(offset)) {
    if (nodeEndpoint(image, follower.id, listener)?.rack !== rack) continue;
    if (best === null || follower.isAheadOf(best)) best = follower;
  }
  return best?.id ?? NO_PREFERRED_REPLICA;
}
