/** Derives the parameters that apply to all partitions of a Fetch request. */
import type { Isolation } from "../../cluster/replicas/partition_reading.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { FetchRequest } from "../../protocol/messages/01_fetch.ts";
import type { RequestContext } from "../dispatch/api_handler.ts";
import type { FetchParams } from "./read_partitions.ts";
import { preferredReplica, RACK_AWARE_SELECTOR } from "./replica_selector.ts";

/** The first version in which consumers may fetch from followers (KIP-392). */
const FOLLOWER_FETCH_VERSION = 11;
const REPLICA_STATE_VERSION = 15;

/** The replica ID of a future replica, which moves between the log directories of one broker. */
const FUTURE_LOCAL_REPLICA_ID = -3;

/** The follower did not send its broker epoch. */
const NO_BROKER_EPOCH = -1;

export function replicaIdOf(request: FetchRequest, version: number): number {
  return version < REPLICA_STATE_VERSION ? request.replicaId : request.replicaState.replicaId;
}

function replicaEpochOf({ replicaState }: FetchRequest, version: number): number {
  return version < REPLICA_STATE_VERSION ? NO_BROKER_EPOCH : replicaState.replicaEpoch;
}

function isolationOf(request: FetchRequest, replicaId: number): Isolation {
  const { isolationLevel } = request;
  if (isolationLevel !== 0 && isolationLevel !== 1) {
    throw new KafkaError("UNKNOWN_SERVER_ERROR", `Unknown isolation level ${isolationLevel}`);
  }
  if (replicaId >= 0 || replicaId === FUTURE_LOCAL_REPLICA_ID) return "logEnd";
  return isolationLevel === 1 ? "committed" : "highWatermark";
}

export function toFetchParams(request: FetchRequest, context: RequestContext): FetchParams {
  const { version, services, throttle } = context;
  const { replicas } = services;
  const replicaId = replicaIdOf(request, version);
  const maxBytes = Math.min(
    request.maxBytes,
    services.config.number("fetch.max.bytes"),
    replicaId >= 0 ? Infinity : throttle?.fetchBytesMax ?? Infinity,
  );
  const isConsumer = replicaId < 0 && replicaId !== FUTURE_LOCAL_REPLICA_ID;
  return {
    replicaId,
    replicaEpoch: replicaEpochOf(request, version),
    maxWaitMs: request.maxWaitMs,
    minBytes: Math.min(request.minBytes, maxBytes),
    maxBytes,
    isolation: isolationOf(request, replicaId),
    leaderOnly: replicaId >= 0 || (isConsumer && version < FOLLOWER_FETCH_VERSION),
    loads: services.waitingFetches.loads,
    client: context.client,
    throttle: replicaId >= 0 && replicas.leaderThrottle.isActive ? replicas.leaderThrottle : null,
    preferredReplica: isConsumer ? createReplicaSelector(request, context) : null,
  };
}

/**
 * Returns the selector of the consumer's preferred read replica, or null if this broker always
 * serves the fetch.
 */
function createReplicaSelector(
  { rackId: rack }: FetchRequest,
  { services, client: { listener } }: RequestContext,
): FetchParams["preferredReplica"] {
  if (rack === "") return null;
  if (services.config.text("replica.selector.class") !== RACK_AWARE_SELECTOR) return null;
  return (partition, offset) =>
    preferredReplica(partition, offset, { rack, listener }, services.image);
}

/** The values that affect the read of every partition, apart from the state of the partition itself. */
export function readConditions(request: FetchRequest, context: RequestContext): unknown[] {
  const { services, client, version } = context;
  const replicaId = replicaIdOf(request, version);
  return [
    version,
    replicaId,
    replicaEpochOf(request, version),
    request.isolationLevel,
    createReplicaSelector(request, context) !== null,
    client.principal,
    client.host,
    services.authorizer?.acls.version,
    // Time alone can isolate a leader from consumers. NaN differs from every previous value.
    replicaId < 0 && services.replicas.mayBeIsolated ? NaN : 0,
  ];
}
