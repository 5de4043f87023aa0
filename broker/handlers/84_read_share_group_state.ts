/** API 84, ReadShareGroupState (KIP-932): returns share-partition state, and fences earlier leaders. */
import { ReadShareGroupState } from "../../protocol/messages/84_read_share_group_state.ts";
import { apiHandler } from "../dispatch/api_handler.ts";
import { failedStateRequest, handleStateRequest } from "./shared/share_state_requests.ts";

export const readShareGroupState = apiHandler({
  api: ReadShareGroupState,
  handle(request, context) {
    if (request.topics.some(({ partitions }) => partitions.length === 0)) return { results: [] };
    const { shareCoordinator } = context.services;
    return handleStateRequest(
      request,
      context,
      "read share group state",
      (key, { leaderEpoch }) => shareCoordinator.read(key, leaderEpoch),
    );
  },
  failedInSteps: failedStateRequest,
});
