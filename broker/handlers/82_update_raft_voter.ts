/** API 82, UpdateRaftVoter: a voter of the metadata quorum updates its endpoints (KIP-853). */
import { UpdateRaftVoter } from "../../protocol/messages/82_update_raft_voter.ts";
import { answerUpdateVoter } from "../../raft/membership/voter_requests.ts";
import { apiHandler } from "../dispatch/api_handler.ts";
import { requireOwnCluster } from "./shared/quorum_handler.ts";

export const updateRaftVoter = apiHandler({
  api: UpdateRaftVoter,
  handle(request, { services }) {
    requireOwnCluster(request, services);
    return answerUpdateVoter(services.raft, request);
  },
  failed: ({ code }) => ({ errorCode: code }),
});
