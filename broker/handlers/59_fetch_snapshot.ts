/** API 59, FetchSnapshot: returns a chunk of a metadata snapshot (KIP-630). */
import { FetchSnapshot } from "../../protocol/messages/59_fetch_snapshot.ts";
import { apiHandler } from "../dispatch/api_handler.ts";
import { requireSameCluster } from "./shared/quorum_handler.ts";

export const fetchSnapshot = apiHandler({
  api: FetchSnapshot,
  handle(request, { services }) {
    requireSameCluster(request, services);
    return services.raft.handleFetchSnapshot(request);
  },
  failed: ({ code }) => ({ errorCode: code }),
});
