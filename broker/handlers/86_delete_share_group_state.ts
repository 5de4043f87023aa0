/** API 86, DeleteShareGroupState (KIP-932): deletes the state of share-partitions. */
import { DeleteShareGroupState } from "../../protocol/messages/86_delete_share_group_state.ts";
import { apiHandler } from "../dispatch/api_handler.ts";
import { failedStateRequest, handleStateRequest } from "./shared/share_state_requests.ts";

export const deleteShareGroupState = apiHandler({
  api: DeleteShareGroupState,
  handle(request, context) {
    if (request.topics.some(({ partitions }) => partitions.length === 0)) return { results: [] };
    const { shareCoordinator } = context.services;
    return handleStateRequest(
      request,
      context,
      "delete share group state",
      (key) => shareCoordinator.delete(key),
    );
  },
  failedInSteps: failedStateRequest,
});
