/** Handlers for the Raft requests of the metadata quorum, served on controller listeners. */
import { KafkaError } from "../../../protocol/errors.ts";
import {
  Fetch,
  type FetchRequest,
  type FetchResponse,
} from "../../../protocol/messages/01_fetch.ts";
import type { Api, Fields } from "../../../protocol/schema/schema.ts";
import { parseVersions } from "../../../protocol/schema/versions.ts";
import type { PeerRequest } from "../../../raft/consensus/messages.ts";
import { PEER_CODECS, type PeerCodec } from "../../../raft/transport/peer_messages.ts";
import { handlePeerRequest } from "../../../raft/transport/peers.ts";
import { type ApiHandler, apiHandler } from "../../dispatch/api_handler.ts";
import type { Services } from "../../dispatch/services.ts";

/** Rejects a request from another cluster. A request without a cluster ID is accepted. */
export function requireSameCluster(
  request: { clusterId: string | null },
  services: Services,
): void {
  if (request.clusterId === null || request.clusterId === services.clusterId) return;
  throw new KafkaError("INCONSISTENT_CLUSTER_ID");
}

/**
 * Quorum members use the latest version. Other versions get no node endpoints, because old ones
 * lack the field.
 */
function forVersion<A>(response: A, version: number, { request }: Api): A {
  const { max } = parseVersions(request.versions);
  return version < max ? { ...response, nodeEndpoints: [] } : response;
}

/** Creates a handler that passes one request type to the Raft core. */
export function quorumHandler<
  K extends PeerRequest,
  Q extends Fields & { clusterId: unknown },
  S extends Fields,
>(codec: PeerCodec<K, Q, S>): ApiHandler {
  return apiHandler({
    api: codec.api,
    async handle(request, { services, version }) {
      requireSameCluster(request as unknown as { clusterId: string | null }, services);
      const response = await handlePeerRequest(codec, services.raft, request);
      return forVersion(response, version, codec.api as Api);
    },
    failed: ({ code }) => ({ errorCode: code }) as never,
  });
}

/** The first Fetch version with diverging epochs and snapshot IDs. */
const METADATA_FETCH_VERSION = 12;

/** Serves the metadata log to voters and observers that fetch on a controller listener. */
export async function fetchMetadata(
  request: FetchRequest,
  version: number,
  services: Services,
): Promise<FetchResponse> {
  if (version < METADATA_FETCH_VERSION) throw new KafkaError("UNSUPPORTED_VERSION");
  requireSameCluster(request, services);
  services.heartbeatManager.onFetch(request.replicaState.replicaId);
  const response = await handlePeerRequest(PEER_CODECS.fetch, services.raft, request);
  return forVersion(response, version, Fetch as Api);
}
