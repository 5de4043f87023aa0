/** API 37, CreatePartitions: handled by the controller (KIP-195). */
import { createPartitions as decide } from "../../cluster/controller/topics.ts";
import { CreatePartitions } from "../../protocol/messages/37_create_partitions.ts";
import { apiHandler } from "../dispatch/api_handler.ts";
import { mutationQuota } from "../quotas/mutation_quota.ts";

/** The first version whose clients understand THROTTLING_QUOTA_EXCEEDED (KIP-599). */
const STRICT_QUOTA_VERSION = 3;

export const createPartitions = apiHandler({
  api: CreatePartitions,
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
    const results = request.topics.map(({ name }) => ({
      name,
      errorCode: code,
      errorMessage: message,
    }));
    return { results };
  },
});
