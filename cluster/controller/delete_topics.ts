/** Controller operation for DeleteTopics (20). */
import { SCHEMAS_TOPIC } from "../../config/internal_topics.ts";
import type { Steps } from "../../lib/async/steps.ts";
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import type {
  DeleteTopicsRequest,
  DeleteTopicsResponse,
} from "../../protocol/messages/20_delete_topics.ts";
import { type MetadataRecord, metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { topicPrefix } from "../../storage/remote/layout.ts";
import { incarnationOf } from "../image/incarnation.ts";
import { mirrorDeletionRecords } from "../image/mirror_ownership.ts";
import { awaitsPromotion, mirrorTopicOf } from "../image/mirror_topics.ts";
import { tombstoneRecords } from "../image/topic_tombstones.ts";
import {
  type ApiError,
  apiError,
  apiErrorOf,
  checkRecordLimit,
  type ControllerContext,
  type ControllerResult,
  type MutationQuota,
  NO_ERROR,
  UNLIMITED,
} from "./operation.ts";
import { requireNotImported } from "./imported_topics.ts";
import { countNames } from "./topics.ts";
import { requireUnprotected, schemasDeletionRecord } from "./internal_topics.ts";

type DeletedTopic = NonNullable<DeleteTopicsResponse["responses"]>[number];

/**
 * Handles DeleteTopics by name and by ID. `mayDelete` authorizes each topic that is found, because
 * the controller may have topics that did not exist when the request was first authorized.
 */
export function* deleteTopics(
  request: DeleteTopicsRequest,
  context: ControllerContext,
  quota: MutationQuota = UNLIMITED,
  mayDelete: (topic: string) => boolean = () => true,
): Steps<ControllerResult<DeleteTopicsResponse>> {
  const { image } = context;
  const results: DeletedTopic[] = [];
  const addResult = (name: string | null, topicId: string, error: ApiError) =>
    void results.push({ name, topicId, ...error });
  const names: string[] = [...request.topicNames];
  const ids: string[] = [];
  for (const { name, topicId } of request.topics) {
    yield;
    if (name === null && topicId === ZERO_UUID) {
      const message = "Neither topic name nor id were specified.";
      addResult(null, ZERO_UUID, apiError("INVALID_REQUEST", message));
    } else if (name === null) ids.push(topicId);
    else if (topicId === ZERO_UUID) names.push(name);
    else {
      const message = "You may not specify both topic name and topic id.";
      addResult(name, topicId, apiError("INVALID_REQUEST", message));
    }
  }
  const toDelete = new Map<string, string>();
  const duplicateIds = new Set<string>();
  for (const [id, count] of yield* countNames(ids)) {
    yield;
    const topic = image.topicsById.get(id);
    if (count > 1) {
      duplicateIds.add(id);
      addResult(null, id, apiError("INVALID_REQUEST", "Duplicate topic id."));
    } else if (topic === undefined) addResult(null, id, apiError("UNKNOWN_TOPIC_ID"));
    else if (!mayDelete(topic.name)) addResult(null, id, apiError("TOPIC_AUTHORIZATION_FAILED"));
    else toDelete.set(id, topic.name);
  }
  for (const [name, count] of yield* countNames(names)) {
    yield;
    const topic = image.topicsByName.get(name);
    if (count > 1) addResult(name, ZERO_UUID, apiError("INVALID_REQUEST", "Duplicate topic name."));
    else if (topic === undefined) {
      addResult(name, ZERO_UUID, apiError("UNKNOWN_TOPIC_OR_PARTITION"));
    } else if (!mayDelete(name)) addResult(name, ZERO_UUID, apiError("TOPIC_AUTHORIZATION_FAILED"));
    else if (duplicateIds.has(topic.id) || toDelete.has(topic.id)) {
      toDelete.delete(topic.id);
      const message = "The provided topic name maps to an ID that was already supplied.";
      addResult(name, topic.id, apiError("INVALID_REQUEST", message));
    } else toDelete.set(topic.id, name);
  }
  const records: MetadataRecord[] = [];
  for (const [topicId, name] of toDelete) {
    yield;
    try {
      records.push(...removalRecords(name, topicId, context, quota));
      addResult(name, topicId, NO_ERROR);
    } catch (error) {
      addResult(name, topicId, apiErrorOf(error));
    }
  }
  checkRecordLimit(records);
  const deleted = results.filter(({ errorCode }) => errorCode === NO_ERROR.errorCode);
  records.push(...remoteTombstones(context, deleted));
  records.push(...mirrorDeletionRecords(image, deleted.map(({ name }) => name!)));
  return { records, response: { responses: results } };
}

function removalRecords(
  name: string,
  topicId: string,
  context: ControllerContext,
  quota: MutationQuota,
): MetadataRecord[] {
  const { image } = context;
  requireNotImported(name, image);
  // An unpromoted mirror topic is copied again, with the same schema IDs.
  const isCopy = awaitsPromotion(mirrorTopicOf(image, name));
  if (!isCopy) requireUnprotected(name, context);
  quota(image.topicsById.get(topicId)!.partitions.length);
  const removal = metadataRecord("RemoveTopicRecord", 0, { topicId });
  return name === SCHEMAS_TOPIC && !isCopy ? [removal, schemasDeletionRecord(image)] : [removal];
}

/** Marks the remote data of the deleted topics for removal. */
function remoteTombstones(
  { image }: ControllerContext,
  deleted: readonly DeletedTopic[],
): MetadataRecord[] {
  if (incarnationOf(image) === null) return [];
  return tombstoneRecords(image, deleted.map(({ name, topicId }) => topicPrefix(name!, topicId!)));
}
