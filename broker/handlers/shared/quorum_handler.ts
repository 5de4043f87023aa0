/** Handlers of what the members of the metadata quorum ask each other, on listeners for controllers. */
import { KafkaError } from "../../../protocol/errors.ts";
import {
  Fetch,
  type FetchRequest,
  type FetchResponse,
} from "../../../protocol/messages/01_fetch.ts";
import type { Api, Fields } from "../../../protocol/schema/schema.ts";
import { parseVersions } from "../../../protocol/schema/versions.ts";
import type { PeerRequest } from "../../../raft/consensus/messages.ts";
import { type Dialect, DIALECTS } from "../../../raft/transport/peer_messages.ts";
import { answerPeer } from "../../../raft/transport/peers.ts";
import { type ApiHandler, apiHandler } from "../../dispatch/api_handler.ts";
import type { Services } from "../../dispatch/services.ts";

/** A member of another cluster has no say here. One that does not tell its cluster may be of this one. */
export function requireOwnCluster(request: { clusterId: string | null }, services: Services): void {
  if (request.clusterId === null || request.clusterId === services.clusterId) return;
  throw new KafkaError("INCONSISTENT_CLUSTER_ID");
}

/** Members speak the newest version; others are not told where nodes are, for which old ones have no field. */
function forVersion<A>(answer: A, version: number, { request }: Api): A {
  const { max } = parseVersions(request.versions);
  return version < max ? { ...answer, nodeEndpoints: [] } : answer;
}

/** Has the quorum's core answer one kind of request. */
export function quorumHandler<
  K extends PeerRequest,
  Q extends Fields & { clusterId: unknown },
  S extends Fields,
>(dialect: Dialect<K, Q, S>): ApiHandler {
  return apiHandler({
    api: dialect.api,
    async handle(request, { services, version }) {
      requireOwnCluster(request as unknown as { clusterId: string | null }, services);
      const answer = await answerPeer(dialect, services.raft, request);
      return forVersion(answer, version, dialect.api as Api);
    },
    failed: ({ code }) => ({ errorCode: code }) as never,
  });
}

/** From it on Fetch tells where logs part, and snapshots. */
const METADATA_FETCH_VERSION = 12;

/** Fetch on such a listener: the metadata log, for the other voters and for those who only follow. */
export async function fetchMetadata(
  request: FetchRequest,
  version: number,
  services: Services,
): Promise<FetchResponse> {
  if (version < METADATA_FETCH_VERSION) throw new KafkaError("UNSUPPORTED_VERSION");
  requireOwnCluster(request, services);
  services.brokerWatch.fetched(request.replicaState.replicaId);
  const answer = await answerPeer(DIALECTS.fetch, services.raft, request);
  return forVersion(answer, version, Fetch as Api);
}
