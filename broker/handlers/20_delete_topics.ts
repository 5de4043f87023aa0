/**
 * API 20, DeleteTopics: deletes topics by name or ID; handled by the controller (KIP-4, KIP-516).
 */
import { deleteTopics as decide } from "../../cluster/controller/delete_topics.ts";
import { KafkaError } from "../../protocol/errors.ts";
import {
  DeleteTopics,
  type DeleteTopicsRequest,
} from "../../protocol/messages/20_delete_topics.ts";
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { apiHandler } from "../dispatch/api_handler.ts";
import { mutationQuota } from "../quotas/mutation_quota.ts";
import { Access } from "../authorization/access.ts";

/** The first version that supports topic IDs. */
const TOPIC_STATES_VERSION = 6;
/** The first version whose clients understand TOPIC_DELETION_DISABLED. */
const DELETION_DISABLED_VERSION = 3;
/** The first version whose clients understand THROTTLING_QUOTA_EXCEEDED (KIP-599). */
const STRICT_QUOTA_VERSION = 5;

function requestedTopics({ topics, topicNames }: DeleteTopicsRequest, version: number) {
  if (version >= TOPIC_STATES_VERSION) return topics;
  return topicNames.map((name) => ({ name, topicId: ZERO_UUID }));
}

export const deleteTopics = apiHandler({
  api: DeleteTopics,
  forwards: "all",
  handle(request, context) {
    const { services, version } = context;
    if (!services.config.boolean("delete.topic.enable")) {
      throw new KafkaError(
        version < DELETION_DISABLED_VERSION ? "INVALID_REQUEST" : "TOPIC_DELETION_DISABLED",
      );
    }
    if (requestedTopics(request, version).length === 0) return {};
    const quota = mutationQuota(context, STRICT_QUOTA_VERSION);
    const access = Access.of(DeleteTopics.name, context);
    const mayDelete = (topic: string) =>
      access === null || access.permitsQuietly("DELETE", "CLUSTER") ||
      access.permits("DELETE", "TOPIC", topic);
    return services.controller.submit(
      (controllerContext) => decide(request, controllerContext, quota, mayDelete),
      request.timeoutMs,
    );
  },
  failed({ code }, request, { version }) {
    const responses = requestedTopics(request, version).map(({ name, topicId }) => ({
      name,
      topicId,
      errorCode: code,
    }));
    return { responses };
  },
});
