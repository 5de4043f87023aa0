/** API 91, AlterShareGroupOffsets: sets the start offsets of an empty share group (KIP-932). */
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import type {
  PartitionErrors,
  TopicOffsets,
} from "../../coordinator/group/share/state_operations.ts";
import { forEachInSteps, type Steps } from "../../lib/async/steps.ts";
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import {
  AlterShareGroupOffsets,
  type AlterShareGroupOffsetsRequest,
  type AlterShareGroupOffsetsResponse,
} from "../../protocol/messages/91_alter_share_group_offsets.ts";
import { apiHandler } from "../dispatch/api_handler.ts";
import { inSteps } from "../dispatch/incremental.ts";
import { detailOf, errorFields, requireShareGroups } from "./shared/share_group_errors.ts";

type RequestedTopics = AlterShareGroupOffsetsRequest["topics"];
type TopicResponse = NonNullable<AlterShareGroupOffsetsResponse["responses"]>[number];
type PartitionResponse = NonNullable<TopicResponse["partitions"]>[number];

const UNKNOWN = errorFields(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);

/** Returns the offsets of the partitions that exist, by topic ID. The last duplicate applies. */
function* offsetsOf(
  topics: RequestedTopics,
  image: MetadataImage,
): Steps<Map<string, TopicOffsets>> {
  const found = new Map<string, { name: string; offsets: Map<number, number> }>();
  for (const { topicName: name, partitions } of topics) {
    yield;
    const topic = image.topicsByName.get(name);
    if (topic === undefined) continue;
    const offsets = found.get(topic.id)?.offsets ?? new Map<number, number>();
    found.set(topic.id, { name, offsets });
    yield* forEachInSteps(partitions, ({ partitionIndex, startOffset }) => {
      if (topic.partitions[partitionIndex] !== undefined) offsets.set(partitionIndex, startOffset);
    });
  }
  return found;
}

/** Like Kafka, lists each topic once, and unknown topics first. */
function* responsesOf(
  topics: RequestedTopics,
  image: MetadataImage,
  errors: PartitionErrors,
): Steps<TopicResponse[]> {
  const known: TopicResponse[] = [];
  const unknown: TopicResponse[] = [];
  const byName = new Map<string, PartitionResponse[]>();
  for (const { topicName, partitions: requested } of topics) {
    yield;
    const topic = image.topicsByName.get(topicName);
    if (topic === undefined && requested.length === 0) continue;
    const topicId = topic?.id ?? ZERO_UUID;
    const partitions = byName.get(topicName) ?? [];
    if (!byName.has(topicName)) {
      byName.set(topicName, partitions);
      (topic === undefined ? unknown : known).push({ topicName, topicId, partitions });
    }
    yield* forEachInSteps(requested, ({ partitionIndex }) => {
      const error = errors.get(topicId)?.get(partitionIndex);
      const fields = topic?.partitions[partitionIndex] === undefined
        ? UNKNOWN
        : error && errorFields(error.code, error.detail);
      partitions.push({ partitionIndex, ...fields });
    });
  }
  return unknown.concat(known);
}

export const alterShareGroupOffsets = apiHandler({
  api: AlterShareGroupOffsets,
  async handle({ groupId, topics }, context) {
    requireShareGroups(context);
    if (groupId === "") throw new KafkaError("INVALID_GROUP_ID");
    const { image, groups } = context.services;
    const offsets = await inSteps(context, offsetsOf(topics, image));
    const errors = await groups.share.alterOffsets(groupId, offsets);
    return { responses: await inSteps(context, responsesOf(topics, image, errors)) };
  },
  failed: (failure) => errorFields(failure.code, detailOf(failure)),
});
