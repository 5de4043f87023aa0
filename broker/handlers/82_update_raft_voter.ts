/** API 82, UpdateRaftVoter: a voter of the metadata quorum updates its endpoints (KIP-853). */
import { UpdateRaftVoter } from "../../protocol/messages/82_update_raft_voter.ts";
import { handleUpdateVoter } from "../../raft/membership/voter_requests.ts";
import { apiHandler } from "../dispatch/api_handler.ts";
import { requireSameCluster } from "./shared/quorum_handler.ts";

export const updateRaftVoter = apiHandler({
  api: UpdateRaftVoter,
  handle(request, { services }) {
    requireSameCluster(request, services);
    return handleUpdateVoter(services.raft, request);
  },
  failed: ({ code }) => ({ errorCode: code }),
});
