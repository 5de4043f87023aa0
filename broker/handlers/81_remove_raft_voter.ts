/**
 * API 81, RemoveRaftVoter: removes a controller from the voters of the metadata quorum (KIP-853).
 */
import { RemoveRaftVoter } from "../../protocol/messages/81_remove_raft_voter.ts";
import { handleRemoveVoter } from "../../raft/membership/voter_requests.ts";
import { apiHandler } from "../dispatch/api_handler.ts";
import { requireSameCluster } from "./shared/quorum_handler.ts";

export const removeRaftVoter = apiHandler({
  api: RemoveRaftVoter,
  forwards: "all",
  handle(request, { services }) {
    requireSameCluster(request, services);
    return handleRemoveVoter(services.raft, request);
  },
  failed: ({ code, message }) => ({ errorCode: code, errorMessage: message }),
});
