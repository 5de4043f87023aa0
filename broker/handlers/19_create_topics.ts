/** API 19, CreateTopics: handled by the controller (KIP-4, KIP-525, KIP-516). */
import { createTopics as decide } from "../../cluster/controller/topics.ts";
import { CreateTopics } from "../../protocol/messages/19_create_topics.ts";
import { apiHandler } from "../dispatch/api_handler.ts";
import { mutationQuota } from "../quotas/mutation_quota.ts";

/** The first version whose clients understand THROTTLING_QUOTA_EXCEEDED (KIP-599). */
const STRICT_QUOTA_VERSION = 6;

export const createTopics = apiHandler({
  api: CreateTopics,
  forwards: "all",
  handle: (request, context) => {
    if (request.topics.length === 0) return {};
    const quota = mutationQuota(context, STRICT_QUOTA_VERSION);
    return context.services.controller.submit(
      (controllerContext) => decide(request, controllerContext, quota),
      request.timeoutMs,
    );
  },
  failed({ code, message }, request) {
    const topics = request.topics.map(({ name }) => ({
      name,
      errorCode: code,
      errorMessage: message,
    }));
    return { topics };
  },
});
