/** Removing topics: DeleteTopics (20) as the controller decides it. */
import type { Steps } from "../../lib/async/pacer.ts";
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import type {
  DeleteTopicsRequest,
  DeleteTopicsResponse,
} from "../../protocol/messages/20_delete_topics.ts";
import { type MetadataRecord, metadataRecord } from "../../protocol/metadata_records/mod.ts";
import {
  type ApiError,
  apiError,
  apiErrorOf,
  type ControllerContext,
  type Decision,
  type MutationQuota,
  NO_ERROR,
  requireBounded,
  UNLIMITED,
} from "./operation.ts";
import { countNames } from "./topics.ts";

type DeletedTopic = NonNullable<DeleteTopicsResponse["responses"]>[number];

/**
 * Decides DeleteTopics, by name and by id. `mayDelete` authorizes each topic that is found, because the
 * controller can know topics that did not exist yet when the request was first authorized.
 */
export function* deleteTopics(
  request: DeleteTopicsRequest,
  context: ControllerContext,
  quota: MutationQuota = UNLIMITED,
  mayDelete: (topic: string) => boolean = () => true,
): Steps<Decision<DeleteTopicsResponse>> {
  const { image } = context;
  const results: DeletedTopic[] = [];
  const answer = (name: string | null, topicId: string, error: ApiError) =>
    void results.push({ name, topicId, ...error });
  const names: string[] = [...request.topicNames];
  const ids: string[] = [];
  for (const { name, topicId } of request.topics) {
    yield;
    if (name === null && topicId === ZERO_UUID) {
      const why = "Neither topic name nor id were specified.";
      answer(null, ZERO_UUID, apiError("INVALID_REQUEST", why));
    } else if (name === null) ids.push(topicId);
    else if (topicId === ZERO_UUID) names.push(name);
    else {
      const why = "You may not specify both topic name and topic id.";
      answer(name, topicId, apiError("INVALID_REQUEST", why));
    }
  }
  const doomed = new Map<string, string>();
  const duplicateIds = new Set<string>();
  for (const [id, count] of yield* countNames(ids)) {
    yield;
    const topic = image.topicsById.get(id);
    if (count > 1) {
      duplicateIds.add(id);
      answer(null, id, apiError("INVALID_REQUEST", "Duplicate topic id."));
    } else if (topic === undefined) answer(null, id, apiError("UNKNOWN_TOPIC_ID"));
    else if (!mayDelete(topic.name)) answer(null, id, apiError("TOPIC_AUTHORIZATION_FAILED"));
    else doomed.set(id, topic.name);
  }
  for (const [name, count] of yield* countNames(names)) {
    yield;
    const topic = image.topicsByName.get(name);
    if (count > 1) answer(name, ZERO_UUID, apiError("INVALID_REQUEST", "Duplicate topic name."));
    else if (topic === undefined) answer(name, ZERO_UUID, apiError("UNKNOWN_TOPIC_OR_PARTITION"));
    else if (!mayDelete(name)) answer(name, ZERO_UUID, apiError("TOPIC_AUTHORIZATION_FAILED"));
    else if (duplicateIds.has(topic.id) || doomed.has(topic.id)) {
      doomed.delete(topic.id);
      const why = "The provided topic name maps to an ID that was already supplied.";
      answer(name, topic.id, apiError("INVALID_REQUEST", why));
    } else doomed.set(topic.id, name);
  }
  const records: MetadataRecord[] = [];
  for (const [topicId, name] of doomed) {
    yield;
    try {
      quota(image.topicsById.get(topicId)!.partitions.length);
      records.push(metadataRecord("RemoveTopicRecord", 0, { topicId }));
      answer(name, topicId, NO_ERROR);
    } catch (error) {
      answer(name, topicId, apiErrorOf(error));
    }
  }
  requireBounded(records);
  return { records, response: { responses: results } };
}
