/** Counts what a fetch reads and sends, for each of its partitions. */
import type { ReplicaManager } from "../../cluster/replicas/replica_manager.ts";
import type { TopicTraffics } from "../../metrics/topic_traffic.ts";
import type { Client } from "../network/client.ts";
import type { PartitionRead } from "./read_partitions.ts";

/** A request has read these; reads that follow while it waits are its own, too. */
export function countReads(reads: readonly PartitionRead[], topics: TopicTraffics): void {
  for (const { partition, source } of reads) {
    (source?.traffic ?? topics.of(partition.topic!)).fetching();
  }
}

/** Their records are on the way, to a consumer or to another broker. */
export function countSent(reads: readonly PartitionRead[], to: Client, isReplica: boolean): void {
  for (const { partition, info, source } of reads) {
    const bytes = info?.slice?.byteLength ?? 0;
    if (bytes === 0) continue;
    source!.traffic.sent(bytes, isReplica);
    to.activity.fetched.add(partition.topic!, bytes);
  }
}

/** The same for the rate at which a reassignment may go on. */
export function countThrottled(reads: readonly PartitionRead[], replicas: ReplicaManager): void {
  const { leaderThrottle } = replicas;
  if (!leaderThrottle.isActive) return;
  for (const { source, info } of reads) {
    const bytes = info?.slice?.byteLength ?? 0;
    if (source !== null) leaderThrottle.record(source, bytes);
  }
}
