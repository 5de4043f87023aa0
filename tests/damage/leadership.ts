import type { ClusterClient } from "../../client/cluster.ts";
import { ElectLeaders } from "../../protocol/messages/43_elect_leaders.ts";
import { AlterPartitionReassignments } from "../../protocol/messages/45_alter_partition_reassignments.ts";
import { TIMEOUT_MS } from "./workload.ts";

/**
 * Requests that the first of `replicas` lead the topics. The controller declines while that replica
 * is outside the ISR, so the caller must check the leaders and retry.
 */
export function requestLeader(
  client: ClusterClient,
  topics: readonly string[],
  replicas: readonly number[],
): Promise<void> {
  return client.withRetries(async () => {
    await client.request(AlterPartitionReassignments, {
      timeoutMs: TIMEOUT_MS,
      topics: topics.map((name) => ({ name, partitions: [{ partitionIndex: 0, replicas }] })),
    });
    await client.request(ElectLeaders, {
      timeoutMs: TIMEOUT_MS,
      topicPartitions: topics.map((topic) => ({ topic, partitions: [0] })),
    });
  });
}
