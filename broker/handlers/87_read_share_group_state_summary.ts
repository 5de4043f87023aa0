/** API 87, ReadShareGroupStateSummary (KIP-932): returns the start offsets of share-partitions. */
import { ReadShareGroupStateSummary } from "../../protocol/messages/87_read_share_group_state_summary.ts";
import { apiHandler } from "../dispatch/api_handler.ts";
import { failedStateRequest, handleStateRequest } from "./shared/share_state_requests.ts";

export const readShareGroupStateSummary = apiHandler({
  api: ReadShareGroupStateSummary,
  handle(request, context) {
    if (request.topics.some(({ partitions }) => partitions.length === 0)) return { results: [] };
    const { shareCoordinator } = context.services;
    return handleStateRequest(
      request,
      context,
      "read share group state summary",
      (key) => shareCoordinator.readSummary(key),
    );
  },
  failedInSteps: failedStateRequest,
});
