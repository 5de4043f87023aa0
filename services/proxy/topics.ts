/** Topic metadata for APIs v2 and v3. */
import { topicMetadata } from "../../client/admin/topics.ts";
import { type ClusterClient, requireNoError, type TopicMetadata } from "../../client/cluster.ts";

export type { TopicMetadata };
export type PartitionMetadata = TopicMetadata["partitions"][number];

/** Throws UNKNOWN_TOPIC_OR_PARTITION if the topic does not exist. */
export async function describeTopic(
  client: ClusterClient,
  name: string,
  includeOperations = false,
): Promise<TopicMetadata> {
  const [topic] = await topicMetadata(client, [name], { includeOperations });
  requireNoError(topic.errorCode);
  return topic;
}

/** Returns all non-internal topics, sorted by name. */
export async function listTopics(
  client: ClusterClient,
  includeOperations = false,
): Promise<TopicMetadata[]> {
  const topics = await topicMetadata(client, null, { includeOperations });
  return topics.filter(({ isInternal }) => !isInternal)
    .sort((a, b) => a.name! < b.name! ? -1 : 1);
}

export function partitionsOf({ partitions }: TopicMetadata): PartitionMetadata[] {
  return partitions.toSorted((a, b) => a.partitionIndex - b.partitionIndex);
}
