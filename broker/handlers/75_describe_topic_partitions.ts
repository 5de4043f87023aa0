/**
 * API 75, DescribeTopicPartitions: describes partitions with pagination and eligible leader
 * replicas (KIP-966).
 */
import {
  type MetadataImage,
  NO_LEADER,
  type TopicImage,
} from "../../cluster/image/metadata_image.ts";
import { isFlaggedInternal } from "../../config/internal_topics.ts";
import { sortInSteps, type Steps } from "../../lib/async/steps.ts";
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import {
  DescribeTopicPartitions,
  type DescribeTopicPartitionsRequest,
  type DescribeTopicPartitionsResponse,
} from "../../protocol/messages/75_describe_topic_partitions.ts";
import { topicNameProblem } from "../../storage/topic_partition.ts";
import { apiHandler, type RequestContext } from "../dispatch/api_handler.ts";
import { inSteps } from "../dispatch/incremental.ts";
import { TOPIC_OPERATIONS } from "./shared/authorized_operations.ts";
import { leaderFor, offlineReplicas } from "./shared/partition_metadata.ts";

type TopicResponse = NonNullable<DescribeTopicPartitionsResponse["topics"]>[number];
type PartitionResponse = NonNullable<TopicResponse["partitions"]>[number];

/**
 * Returns the requested topics, or all topics if the list is empty, sorted and starting at the
 * cursor.
 */
function* requestedTopics(
  { topics, cursor }: DescribeTopicPartitionsRequest,
  existing: Iterable<string>,
): Steps<string[]> {
  const from = cursor?.topicName ?? "";
  const all = new Set<string>();
  for (const name of topics.length === 0 ? existing : topics.values().map(({ name }) => name)) {
    if (name >= from) all.add(name);
    yield;
  }
  const sorted = yield* sortInSteps(all);
  if (topics.length > 0 && cursor !== null && !all.has(cursor.topicName)) {
    throw new KafkaError(
      "INVALID_REQUEST",
      "DescribeTopicPartitionsRequest topic list should contain the cursor topic: " +
        `${cursor.topicName}`,
    );
  }
  if (cursor !== null && cursor.partitionIndex < 0) {
    throw new KafkaError(
      "INVALID_REQUEST",
      `DescribeTopicPartitionsRequest cursor partition must be valid: ${cursor.partitionIndex}`,
    );
  }
  return sorted;
}

function describe(
  image: MetadataImage,
  topic: TopicImage,
  from: number,
  to: number,
  { client, services }: RequestContext,
): TopicResponse {
  const partitions = topic.partitions.slice(from, to).map((partition, i): PartitionResponse => ({
    partitionIndex: from + i,
    leaderId: services.replicas.isIsolatedLeader(topic.name, from + i)
      ? NO_LEADER
      : leaderFor(image, partition, client.listener),
    leaderEpoch: partition.leaderEpoch,
    replicaNodes: partition.replicas,
    isrNodes: partition.isr,
    eligibleLeaderReplicas: partition.elr,
    lastKnownElr: partition.lastKnownElr,
    offlineReplicas: offlineReplicas(image, partition, client.listener),
  }));
  return {
    name: topic.name,
    topicId: topic.id,
    isInternal: isFlaggedInternal(topic.name),
    partitions,
    topicAuthorizedOperations: TOPIC_OPERATIONS,
  };
}

function unknownTopic(name: string): TopicResponse {
  return {
    errorCode: topicNameProblem(name) === null
      ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
      : ErrorCode.INVALID_TOPIC_EXCEPTION,
    name,
    topicId: ZERO_UUID,
    isInternal: isFlaggedInternal(name),
    topicAuthorizedOperations: TOPIC_OPERATIONS,
  };
}

function* describeAll(
  request: DescribeTopicPartitionsRequest,
  context: RequestContext,
): Steps<DescribeTopicPartitionsResponse> {
  const { image, config } = context.services;
  const { cursor } = request;
  const limit = config.number("max.request.partition.size.limit");
  let remaining = Math.max(1, Math.min(limit, request.responsePartitionLimit));
  const topics: TopicResponse[] = [];
  for (const name of yield* requestedTopics(request, image.topicsByName.keys())) {
    yield;
    if (remaining === 0) return { topics, nextCursor: { topicName: name, partitionIndex: 0 } };
    const topic = image.topicsByName.get(name);
    if (topic === undefined) {
      if (request.topics.length > 0) topics.push(unknownTopic(name));
      continue;
    }
    const from = cursor?.topicName === name ? cursor.partitionIndex : 0;
    const to = Math.min(topic.partitions.length, from + remaining);
    topics.push(describe(image, topic, from, to, context));
    if (to < topic.partitions.length) {
      return { topics, nextCursor: { topicName: name, partitionIndex: to } };
    }
    remaining -= Math.max(0, to - from);
  }
  return { topics };
}

export const describeTopicPartitions = apiHandler({
  api: DescribeTopicPartitions,
  handle: (request, context) => inSteps(context, describeAll(request, context)),
  failed({ code }, { topics }) {
    return { topics: topics.map(({ name }) => ({ errorCode: code, name, isInternal: false })) };
  },
});
