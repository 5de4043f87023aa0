/**
 * API 10, FindCoordinator (KIP-699, KIP-932): returns the leader of the partition that stores a
 * key's state. The internal topic is created on first use.
 */
import { partitionOf } from "../../cluster/image/metadata_image.ts";
import { SHARE_GROUP_STATE_TOPIC } from "../../config/internal_topics.ts";
import { GROUP_METADATA_TOPIC } from "../../coordinator/group/group_coordinator.ts";
import { coordinatorKey, parseCoordinatorKey } from "../../coordinator/share/state/keys.ts";
import { TRANSACTION_STATE_TOPIC } from "../../coordinator/transaction/transaction_coordinator.ts";
import { mapInSteps, type Steps } from "../../lib/async/steps.ts";
import { ErrorCode, errorMessage, KafkaError } from "../../protocol/errors.ts";
import {
  FindCoordinator,
  type FindCoordinatorRequest,
  type FindCoordinatorResponse,
} from "../../protocol/messages/10_find_coordinator.ts";
import { apiHandler, type RequestContext } from "../dispatch/api_handler.ts";
import { inSteps } from "../dispatch/incremental.ts";
import { disconnectIfIsolated } from "./shared/isolated_broker.ts";
import { nodeEndpoint } from "./shared/leader_hints.ts";

const CoordinatorType = { GROUP: 0, TRANSACTION: 1, SHARE: 2 } as const;

/** The internal topics of the coordinator types that accept any key. */
const TOPICS: ReadonlyMap<number, string> = new Map([
  [CoordinatorType.GROUP, GROUP_METADATA_TOPIC],
  [CoordinatorType.TRANSACTION, TRANSACTION_STATE_TOPIC],
]);

/** The first version that supports several keys per request. */
const BATCH_VERSION = 4;
const SHARE_VERSION = 6;

/** The coordinator's endpoint, or an error code. */
interface Coordinator {
  readonly errorCode: number;
  readonly nodeId: number;
  readonly host: string;
  readonly port: number;
}

function noCoordinator(errorCode: number): Coordinator {
  return { errorCode, nodeId: -1, host: "", port: -1 };
}

/** Returns the leader of a partition of a coordinator's internal topic, which may not exist yet. */
function leaderOf(
  topic: string,
  index: number | undefined,
  context: RequestContext,
): Coordinator {
  const { services: { image, replicas }, client } = context;
  if (index === undefined) return noCoordinator(ErrorCode.COORDINATOR_NOT_AVAILABLE);
  // An isolated broker must not return itself, because it would reject the client's next request.
  if (replicas.isIsolatedLeader(topic, index)) {
    disconnectIfIsolated(context);
    return noCoordinator(ErrorCode.COORDINATOR_NOT_AVAILABLE);
  }
  const leader = partitionOf(image, topic, index)?.leader ?? -1;
  const node = nodeEndpoint(image, leader, client.listener);
  if (node === undefined) return noCoordinator(ErrorCode.COORDINATOR_NOT_AVAILABLE);
  return { errorCode: ErrorCode.NONE, nodeId: node.nodeId, host: node.host, port: node.port };
}

/** The topic is created only for a valid key. */
function shareCoordinatorOf(text: string, context: RequestContext): Coordinator {
  const key = context.version >= SHARE_VERSION ? parseCoordinatorKey(text) : null;
  if (key === null) return noCoordinator(ErrorCode.INVALID_REQUEST);
  const { shareCoordinator, autoTopics } = context.services;
  const index = shareCoordinator.partitionOf(coordinatorKey(key));
  if (index === undefined) autoTopics.create([SHARE_GROUP_STATE_TOPIC]);
  return leaderOf(SHARE_GROUP_STATE_TOPIC, index, context);
}

function coordinatorOf(keyType: number, key: string, context: RequestContext): Coordinator {
  const { groups, transactions } = context.services;
  switch (keyType) {
    case CoordinatorType.GROUP:
      return leaderOf(GROUP_METADATA_TOPIC, groups.partitionOf(key), context);
    case CoordinatorType.TRANSACTION:
      return leaderOf(TRANSACTION_STATE_TOPIC, transactions.partitionOf(key), context);
    case CoordinatorType.SHARE:
      return shareCoordinatorOf(key, context);
    default:
      throw new KafkaError("INVALID_REQUEST");
  }
}

/** Starts auto-creation of the coordinator's internal topic if it does not exist. */
function createTopicIfMissing(keyType: number, { services }: RequestContext): void {
  const topic = TOPICS.get(keyType);
  const isMissing = topic !== undefined && !services.image.topicsByName.has(topic);
  if (isMissing) services.autoTopics.create([topic]);
}

function* coordinatorsOf(
  { keyType, coordinatorKeys }: FindCoordinatorRequest,
  context: RequestContext,
): Steps<FindCoordinatorResponse> {
  const coordinators = yield* mapInSteps(coordinatorKeys, (key) => ({
    key,
    ...coordinatorOf(keyType, key, context),
  }));
  return { coordinators };
}

function singleKeyResponse(coordinator: Coordinator): FindCoordinatorResponse {
  return { ...coordinator, errorMessage: messageFor(coordinator.errorCode) };
}

function messageFor(errorCode: number): string {
  return errorCode === ErrorCode.NONE ? "NONE" : errorMessage(errorCode);
}

export const findCoordinator = apiHandler({
  api: FindCoordinator,
  handle(request, context) {
    const { keyType, key, coordinatorKeys } = request;
    const isBatch = context.version >= BATCH_VERSION;
    if (!isBatch || coordinatorKeys.length > 0) createTopicIfMissing(keyType, context);
    return isBatch
      ? inSteps(context, coordinatorsOf(request, context))
      : singleKeyResponse(coordinatorOf(keyType, key, context));
  },
  failed({ code }, { coordinatorKeys }, { version }) {
    if (version < BATCH_VERSION) return singleKeyResponse(noCoordinator(code));
    const coordinators = coordinatorKeys.map((key) => ({
      key,
      ...noCoordinator(code),
      errorMessage: errorMessage(code),
    }));
    return { coordinators };
  },
});
