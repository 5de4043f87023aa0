/** Records the traffic metrics of a fetch, per partition. */
import type { ReplicaManager } from "../../cluster/replicas/replica_manager.ts";
import type { TopicTrafficRegistry } from "../../metrics/topic_traffic.ts";
import type { Client } from "../network/client.ts";
import type { PartitionRead } from "./read_partitions.ts";

/**
 * Counts one fetch request per partition. Repeated reads while the request waits are not counted
 * again.
 */
export function countReads(reads: readonly PartitionRead[], topics: TopicTrafficRegistry): void {
  for (const { partition, source } of reads) {
    (source?.traffic ?? topics.of(partition.topic!)).recordFetchRequest();
  }
}

/** Counts the bytes sent to a consumer or a follower. */
export function countSent(reads: readonly PartitionRead[], to: Client, isReplica: boolean): void {
  for (const { partition, info, source } of reads) {
    const bytes = info?.slice?.byteLength ?? 0;
    if (bytes === 0) continue;
    source!.traffic.recordBytesOut(bytes, isReplica);
    to.activity.fetched.add(partition.topic!, bytes);
  }
}

/** Records what a follower was sent, and charges it to the leader's replication throttle. */
export function recordReplicated(
  reads: readonly PartitionRead[],
  followerId: number,
  { leaderThrottle }: ReplicaManager,
): void {
  const { isActive } = leaderThrottle;
  for (const { partition, source, info } of reads) {
    const bytes = info?.slice?.byteLength ?? 0;
    const follower = bytes > 0 ? source!.follower(followerId) : undefined;
    if (follower !== undefined) follower.sentOffset = partition.fetchOffset;
    if (isActive && source !== null) leaderThrottle.record(source, followerId, bytes);
  }
}
