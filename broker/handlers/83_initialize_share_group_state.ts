/** API 83, InitializeShareGroupState (KIP-932): replaces the state of share-partitions. */
import { InitializeShareGroupState } from "../../protocol/messages/83_initialize_share_group_state.ts";
import { apiHandler } from "../dispatch/api_handler.ts";
import { failedStateRequest, handleStateRequest } from "./shared/share_state_requests.ts";

export const initializeShareGroupState = apiHandler({
  api: InitializeShareGroupState,
  handle(request, context) {
    const { shareCoordinator } = context.services;
    return handleStateRequest(
      request,
      context,
      "initialize share group state",
      (key, { stateEpoch, startOffset }) =>
        shareCoordinator.initialize(key, stateEpoch, startOffset),
    );
  },
  failedInSteps: failedStateRequest,
});
