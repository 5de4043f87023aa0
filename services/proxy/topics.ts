/** Topic metadata for APIs v2 and v3. */
import { type ClusterClient, requireNoError, type TopicMetadata } from "../../client/cluster.ts";
import { Metadata } from "../../protocol/messages/03_metadata.ts";

export type { TopicMetadata };
export type PartitionMetadata = TopicMetadata["partitions"][number];

/** Throws UNKNOWN_TOPIC_OR_PARTITION if the topic does not exist. */
export async function describeTopic(
  client: ClusterClient,
  name: string,
  includeTopicAuthorizedOperations = false,
): Promise<TopicMetadata> {
  const { topics: [topic] } = await client.request(Metadata, {
    topics: [{ name }],
    allowAutoTopicCreation: false,
    includeTopicAuthorizedOperations,
  });
  requireNoError(topic.errorCode);
  return topic;
}

/** Returns all non-internal topics, sorted by name. */
export async function listTopics(
  client: ClusterClient,
  includeTopicAuthorizedOperations = false,
): Promise<TopicMetadata[]> {
  const { topics } = await client.request(Metadata, {
    topics: null,
    allowAutoTopicCreation: false,
    includeTopicAuthorizedOperations,
  });
  return topics.filter(({ isInternal }) => !isInternal)
    .sort((a, b) => a.name! < b.name! ? -1 : 1);
}

export function partitionsOf({ partitions }: TopicMetadata): PartitionMetadata[] {
  return partitions.toSorted((a, b) => a.partitionIndex - b.partitionIndex);
}
