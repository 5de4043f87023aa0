/** API 85, WriteShareGroupState (KIP-932): merges updates into the state of share-partitions. */
import { WriteShareGroupState } from "../../protocol/messages/85_write_share_group_state.ts";
import { apiHandler } from "../dispatch/api_handler.ts";
import { failedStateRequest, handleStateRequest } from "./shared/share_state_requests.ts";

export const writeShareGroupState = apiHandler({
  api: WriteShareGroupState,
  handle(request, context) {
    if (request.topics.some(({ partitions }) => partitions.length === 0)) return { results: [] };
    const { shareCoordinator } = context.services;
    return handleStateRequest(
      request,
      context,
      "write share group state",
      (key, update) => shareCoordinator.write(key, update),
    );
  },
  failedInSteps: failedStateRequest,
});
