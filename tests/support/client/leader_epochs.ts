/** Counts the leader elections of partitions, which a test cannot prevent on a busy machine. */
import { partitionName } from "../../../client/admin/group_offsets.ts";
import type { ClusterClient } from "../../../client/cluster.ts";

const VIEWS_TIMEOUT_MS = 30_000;

/** By partition name. A new partition has epoch 0, and each election adds one. */
export type LeaderEpochs = ReadonlyMap<string, number>;

/** Reads the epochs of all partitions from up to three brokers, because one may not know of an election yet. */
export async function readLeaderEpochs(client: ClusterClient): Promise<LeaderEpochs> {
  const views = await client.withRetries(async () => {
    const { topics } = await client.metadata(null);
    return await client.readViews(topics.map(({ name }) => name!), { timeoutMs: VIEWS_TIMEOUT_MS });
  });
  const epochs = new Map<string, number>();
  for (const { name, partitions } of views.flatMap(({ topics }) => topics)) {
    for (const { partitionIndex, leaderEpoch } of partitions) {
      const partition = partitionName(name!, partitionIndex);
      epochs.set(partition, Math.max(epochs.get(partition) ?? 0, leaderEpoch));
    }
  }
  return epochs;
}

/** Returns the number of elections of each partition that had any. */
export function electionsBetween(before: LeaderEpochs, after: LeaderEpochs): Map<string, number> {
  const counts = after.entries()
    .map(([partition, epoch]) => [partition, epoch - (before.get(partition) ?? 0)] as const);
  return new Map(counts.filter(([, count]) => count > 0));
}
