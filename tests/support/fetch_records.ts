import type { ClusterClient } from "../../client/cluster.ts";
import { type FetchedRecords, fetchPartitions } from "../../client/consumer/reader.ts";

/** Fetches the next records of a partition, waiting up to half a second for them. */
export async function fetchRecords(
  cluster: ClusterClient,
  topic: string,
  partition: number,
  offset: number,
): Promise<FetchedRecords> {
  const fetched = await fetchPartitions(cluster, topic, new Map([[partition, offset]]));
  return fetched.get(partition)!;
}
